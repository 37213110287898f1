# Argo CD health checks for Rempart's kinds. Without them, Argo CD does not assess the health of these objects. To install:
#   kubectl patch configmap argocd-cm -n argocd --patch-file crds/gitops/argocd-health.yaml
data:
  resource.customizations.health.rempart.dev_TenantWorkload: &health |
    local conditions = {}
    if obj.status ~= nil and obj.status.conditions ~= nil then
      for _, condition in ipairs(obj.status.conditions) do
        conditions[condition.type] = condition
      end
    end
    local ready, stalled = conditions.Ready or conditions.RolledOut, conditions.Stalled -- a Release that was replaced has no Ready
    local seen = (ready ~= nil and ready.observedGeneration) or (obj.status ~= nil and obj.status.observedGeneration)
    if ready == nil or (seen and obj.metadata.generation ~= nil and seen ~= obj.metadata.generation) then
      return {status = "Progressing", message = "no controller has reconciled this generation yet"}
    end
    local replaced = conditions.Ready == nil and stalled ~= nil and stalled.status == "False" -- also one that failed
    if replaced or ready.reason == "Superseded" then -- by a newer release: there is nothing to fix
      return {status = "Healthy", message = ready.message}
    end
    if stalled ~= nil and stalled.status == "True" then
      return {status = "Degraded", message = stalled.message}
    end
    if ready.reason == "Suspended" or ready.reason == "Paused" then
      return {status = "Suspended", message = ready.message}
    end
    if ready.status == "True" then
      return {status = "Healthy", message = ready.message}
    end
    return {status = "Progressing", message = ready.message}
  resource.customizations.health.rempart.dev_SovereignRegion: *health
  resource.customizations.health.rempart.dev_NodeAttestation: *health
  resource.customizations.health.rempart.dev_TenantKey: *health
  resource.customizations.health.rempart.dev_KeyDestruction: *health
  resource.customizations.health.rempart.dev_SupportAccess: *health
  resource.customizations.health.rempart.dev_Airlock: *health
  resource.customizations.health.rempart.dev_Release: *health

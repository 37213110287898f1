# shellcheck shell=bash disable=SC2154  # state, and the functions of the story, are those of hack/demo
# A step of hack/demo: the region requires a login with MFA from its own issuer.

# log_in FILE USER [METHOD...]: writes the kubeconfig for kubectl_as FILE. The methods are the token's amr claim.
log_in() {
  kubectl config view --minify --flatten -o json |
    jq --arg user "$2" '.users[0].user += {as: $user, "as-user-extra": {"rempart.dev/amr": $ARGS.positional}}' --args "${@:3}" >"$state/$1.kubeconfig"
}
write_as() { kubectl_as "$1" create configmap note -n acme --dry-run=server; } # FILE

tell 'The demo has no identity provider. Its logins are impersonated, with the claims that a provider would give.'
break_glass=$(kubectl auth whoami -o 'jsonpath={.status.userInfo.username}')
{
  kubectl create rolebinding alice -n acme --clusterrole=admin --user=acme:alice
  kubectl create clusterrole read-regions --verb=get --resource=sovereignregions.rempart.dev
  kubectl create clusterrolebinding read-regions --clusterrole=read-regions --user=acme:alice
  kubectl patch sovereignregion france --type=merge -p "spec: {access: {identity: {except: ['user:$break_glass'],
    issuers: [{name: customers, url: 'https://id.acme.example', usernamePrefix: 'acme:', require: {rempart.dev/amr: [otp]}}]}}}"
} >/dev/null
log_in password acme:alice pwd
log_in mfa acme:alice pwd otp

check 'the rule starts in Audit, so alice can write with a password alone' soon write_as password
tell 'alice: kubectl rempart identity check france'
check 'the plugin warns that Enforce would lock that login out' refused 'locked out' kubectl_as password rempart identity check france
tell 'admin: kubectl rempart identity enforce france'
check 'it stops, and lists tina, who can write today and would be denied' refused tina kubectl rempart identity enforce france
check 'the break-glass admin confirms with --yes' kubectl rempart identity enforce france --yes
check 'a password alone is denied' soon refused RP-714 write_as password
tell "$(grep -o 'RP-714.*' <<<"$refusal")"
check 'so is tina, who comes from no listed issuer' refused RP-714 write_as tina
check 'alice can write with a second factor' write_as mfa
check 'but cannot get a service account token for a year' refused RP-715 kubectl_as mfa create token default -n acme --duration 8760h
check 'admission cannot see reads: a password alone still lists Secrets' kubectl_as password get secrets -n acme
tell 'To deny that too, give the API server the output of: kubectl rempart identity config france'
kubectl patch sovereignregion france --type=merge -p 'spec: {access: {identity: {enforcement: Audit}}}' >/dev/null

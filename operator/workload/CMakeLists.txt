# TenantWorkloads.
rempart_library(rempart_workload operator/workload rempart_perimeter_gate)

# Deleting a namespace deletes its volumes. This lies in a folder, which `kubectl delete --filename deploy/kubernetes` skips.
# The folder is named like a file, because people's scripts run `kubectl apply --filename deploy/kubernetes/namespace.yaml`.
# If your tool prunes (Flux, Argo CD, `apply --prune`), read docs/reference/upgrade.md before you upgrade.
apiVersion: v1
kind: Namespace
metadata: {name: fivenines}

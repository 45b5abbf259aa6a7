# A centre, and a joined canary in each zone. docs/reference/kubernetes.md has the commands.
# The Namespace is not among the resources, because deleting it would delete every volume.
# Earlier versions included it. If your tool prunes (Flux, Argo CD, `apply --prune`), read docs/reference/upgrade.md first.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: fivenines
resources: [centre.yaml, canaries.yaml]
images:
  - {name: fivenines, newName: registry.example.org/fivenines, newTag: 0.7.0}   # change
configMapGenerator:
  # A fixed name, so that a change is reloaded: a reload rejects a mistake, whereas a restart would stop at it.
  - {name: centre, files: [fivenines.yaml], options: {disableNameSuffixHash: true}}

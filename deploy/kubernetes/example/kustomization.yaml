# What one node adds: its configuration, the fleet's entry, and where its image is. Apply it with: kubectl apply -k .
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: holdfast
resources: [namespace.yaml, ../base]
configMapGenerator:
  - name: holdfast
    # Copy fleet-entry.json of your fleet here, and add it to these files.
    files: [node.json]
images:
  - name: holdfast
    newName: registry.example.org/holdfast
    newTag: 0.10.0

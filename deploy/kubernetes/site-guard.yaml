# All sites have objects of the same names, so one site's folder would replace the node of another. With this policy,
# a namespace that has the label holdfast/node refuses objects with another value of it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-site-guard
spec:
  matchConstraints:
    objectSelector:
      matchExpressions: [{ key: holdfast/node, operator: Exists }]
    resourceRules:
      - apiGroups: ["*"]
        apiVersions: ["*"]
        resources: ["*"]
        scope: Namespaced
        operations: [CREATE, UPDATE]
      - { apiGroups: [""], apiVersions: [v1], resources: [namespaces], operations: [UPDATE] }
  variables:
    - name: home
      expression: "request.kind.kind == 'Namespace' ? oldObject : dyn(namespaceObject)"
    - name: owner
      expression: "string(variables.home.metadata.?labels[?'holdfast/node'].orValue(''))"
    - name: applied
      expression: "string(object.metadata.?labels[?'holdfast/node'].orValue(''))"
  validations:
    - expression: "variables.owner == '' || variables.applied in ['', variables.owner]"
      messageExpression: "'this namespace runs ' + variables.owner + ', not ' + variables.applied + ': check the context of kubectl'"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-site-guard
spec:
  policyName: holdfast-site-guard
  validationActions: [Deny]
---
# This policy refuses an old folder of the same node. Such a folder could erase the only copy of the PIN's new shares, or
# make the node forget a fleet. The policy has its own name, so that a folder of an earlier release leaves it alone.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-old-folder-guard
spec:
  matchConstraints:
    objectSelector:
      matchExpressions: [{ key: holdfast/node, operator: Exists }]
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], resources: [configmaps, secrets], operations: [UPDATE] }
      - { apiGroups: [apps], apiVersions: [v1], resources: [statefulsets], operations: [UPDATE] }
  variables:
    - name: isOtherNode
      expression: >-
        string(object.metadata.?labels[?'holdfast/node'].orValue('')) !=
        string(oldObject.metadata.?labels[?'holdfast/node'].orValue(''))
    - name: installed
      expression: "string(oldObject.metadata.?annotations[?'holdfast/shares'].orValue(''))"
    - name: known
      expression: "string(object.metadata.?annotations[?'holdfast/known-shares'].orValue(''))"
  validations:
    - expression: "variables.isOtherNode || variables.known.contains(variables.installed)"
      message: "this folder is from before a change of custody or of the token: generate it from the newest copy of the deployment's folder"
    - expression: >-
        variables.isOtherNode ||
        int(object.metadata.?annotations[?'holdfast/stage'].orValue('0')) >=
        int(oldObject.metadata.?annotations[?'holdfast/stage'].orValue('0'))
      message: "this folder is from before a fleet was added or retired: generate it again"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-old-folder-guard
spec:
  policyName: holdfast-old-folder-guard
  validationActions: [Deny]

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

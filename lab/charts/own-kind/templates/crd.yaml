apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: applications.example.org
spec:
  group: example.org
  scope: Namespaced
  names: { kind: Application, plural: applications, singular: application }
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              required: [project]
              x-kubernetes-preserve-unknown-fields: true
              properties:
                project: { type: string }

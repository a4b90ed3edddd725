version: 2
updates:
  - package-ecosystem: nuget
    directory: /
    schedule: { interval: weekly }
    ignore: # See Directory.Packages.props.
      - { dependency-name: "OpenTelemetry*", versions: [">= 1.21.0-0"] }
    groups:
      compatible: { update-types: [minor, patch] }
  - package-ecosystem: npm
    directory: /clients/typescript
    schedule: { interval: weekly }
    groups:
      compatible: { update-types: [minor, patch] }
  - package-ecosystem: pip
    directory: /clients/python
    schedule: { interval: weekly }
    versioning-strategy: increase-if-necessary
  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: weekly }
    groups:
      compatible: { update-types: [minor, patch] }

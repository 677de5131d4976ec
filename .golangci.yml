# scripts/golangci-lint.sh applies this to the files that scripts/new-files.sh lists.
version: "2"
run:
  allow-serial-runners: true
  relative-path-mode: wd
  build-tags: [apps, chaos, floods, releases]
linters:
  # The standard set, without what `make vet staticcheck` checks in all files.
  default: standard
  disable: [govet, unused]
  settings:
    staticcheck:
      checks: ["QF*", SA9003, ST1023]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0

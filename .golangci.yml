# scripts/golangci-lint.sh applies this to the files that scripts/new-files.sh lists.
version: "2"
run:
  allow-serial-runners: true
  relative-path-mode: wd
  build-tags: [apps]
linters:
  default: standard
issues:
  max-issues-per-linter: 0
  max-same-issues: 0

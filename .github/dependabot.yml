# Node.js is pinned in scripts/bootstrap/node-packages.mjs, which `npm run release -- --check` watches instead.
version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    # Most malicious releases are withdrawn within days.
    cooldown:
      default-days: 7
    groups:
      compatible:
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/*]
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ['*']

  # The reference programs and example clients that the tests build.
  - package-ecosystem: gomod
    directories: [/packages/audit-webhook/test/client-go, /test/**/*]
    schedule:
      interval: monthly
    groups:
      go:
        patterns: ['*']

// The results of the last release that this version corrects. Empty this list when `LAST_RELEASE` changes.
import type { CompatibilityException } from './check-differences.ts';

const TOKEN_COMMANDS = [
  'token create ci --role viewer',
  'master enrol east',
  'master token create east',
  'service enrol shop',
];

export const EXCEPTIONS: readonly CompatibilityException[] = [
  ...TOKEN_COMMANDS.map((command) => ({
    step: `${command}, on a terminal`,
    differences: [/hasTokenRow: changed from false to true/u],
    wasWrongBecause: 'A script under `ssh -t` saved an empty token, and left the real one behind.',
    nearestCase: 'use a token that was found on the screen by its shape',
  })),
  {
    step: 'retention run, after a weekend',
    differences: [
      /removed: changed from 0 to 1/u,
      /warnings: gained "this run did not look for versions that expired after <time>, because/u,
    ],
    wasWrongBecause: 'It claimed to have finished, without saying that it had skipped every expired version.',
    nearestCase: 'retention run, after a night',
  },
  {
    step: 'history that had expired before the weekend',
    differences: [/versions: changed from 2 to 1/u],
    wasWrongBecause: 'The version was too old even by the last trusted date.',
    nearestCase: 'history that expired during the weekend',
  },
  {
    step: 'salt-run colonnade.export',
    differences: [/records > (?:collections|pillars): changed/u, /new_hosts: changed/u],
    wasWrongBecause:
      "It left the master's own ID stopped, and advised copying values that Salt wouldn't give.",
    nearestCase: 'Salt compiles web-1, after the export',
  },
  {
    step: 'collection list, after the export',
    differences: [/gained .*north\.stop\.orchestrations/u],
    wasWrongBecause: "No collection held the pillar of the master's own ID.",
    nearestCase: 'salt-run colonnade.compare',
  },
  {
    step: 'an orchestration, after the export',
    differences: [/exit: changed from 1 to 0/u],
    wasWrongBecause: "The master's own ID counted as an unplaced host, so every orchestration failed.",
    nearestCase: 'Salt compiles web-9, which is unplaced',
  },
  {
    step: 'Salt compiles web-1, with an added property',
    differences: [/pillar: gained "switch"/u],
    wasWrongBecause: "The master's next inventory erased the property before the pillar was merged.",
    nearestCase: 'Salt compiles web-2, without the property',
  },
];

import { formatQuantity, LOST_DATA_PAGE } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { BusEvidence } from '../evidence.ts';

const INSTALLATION_PROBLEM = {
  name: 'installation',
  kind: 'service',
  needs: ['vitals'],
  when: "the store or the keyring is unexpectedly empty, the keyring is outdated, a part has another installation's data, or `START_OVER` has left secrets unreadable. [Put the real data back](../operate/lost-data.md)",
  alert: 'DataIsLostOrForeign',
  summary: 'The data of @ is lost, or belongs to another installation.',
  remedy:
    "Check for a volume that isn't mounted, or a setting that points to the wrong folder or database. If the data is really gone, [restore a backup](../operate/lost-data.md#if-the-data-is-gone).",
} as const satisfies ProblemDefinition;

export const installationCheck: HealthCheck<BusEvidence> = {
  name: 'installation',
  defines: [INSTALLATION_PROBLEM],
  run({ vitals }) {
    const faults = vitals.flatMap(({ service, host, installation_fault: fault }) =>
      fault ? { ...fault, reporter: `${service} on ${host}` } : [],
    );
    return [...new Map(faults.map((fault) => [fault.place, fault])).values()].map(
      ({ place, title, detail }) => {
        const reporters = new Set(
          faults.filter((fault) => fault.place === place).map(({ reporter }) => reporter),
        );
        const source = `Reported by ${[...reporters].sort().join(', ')}.`;
        return { about: place, problem: { urgency: 'now', title, detail: `${detail} ${source}` } };
      },
    );
  },
};

const MAX_EXAMPLES = 5;

export const unreadableSecretsCheck: HealthCheck = {
  name: 'installation',
  skipWithout: ['store'],
  async run({ findUnreadableSecrets }) {
    const secrets = await findUnreadableSecrets();
    if (secrets.length === 0) return [];
    const examples = secrets.slice(0, MAX_EXAMPLES).map(({ name, pid }) => `${name} (ID ${pid})`);
    const title = `${formatQuantity(secrets.length, 'secret')} cannot be decrypted`;
    const detail = `A key was given up with START_OVER, so the minions that need it get no pillar. Write each secret again or delete it, starting with ${examples.join(', ')}. See ${LOST_DATA_PAGE}.`;
    return [{ about: 'secrets', permission: 'estate:read', problem: { urgency: 'now', title, detail } }];
  },
};

export const replacedInboxesCheck: HealthCheck = {
  name: 'replaced_inbox',
  part: 'exchange',
  skipWithout: ['store'],
  warnsWhen: "the exchange has [lost a subscriber's inbox](../operate/lost-data.md) within the last day",
  async run({ subscribers, findReplacedInboxes }) {
    const services = await findReplacedInboxes(subscribers?.inboxes ?? []);
    if (services.length === 0) return [];
    const warning = `The exchange has lost the ${services.length === 1 ? 'inbox' : 'inboxes'} of ${services.join(', ')}. Events that the streams still have are delivered again, but older ones and dead letters are missing. Check EXCHANGE_URL and the exchange's volume, and put its real data back if you have it. Otherwise, this warning ends after a day. See ${LOST_DATA_PAGE}.`;
    return [{ about: 'exchange', warning }];
  },
};

import {
  formatQuantity,
  LOOKUP_PILLAR_PREFIX,
  parseLookupPillarName,
  shellQuote,
} from '@colonnade/contracts';
import type { HealthCheck } from '../check.ts';
import type { FaultyLookupSecret } from '../evidence.ts';

const MAX_EXAMPLES = 3;
const MAX_LISTED = 200;

/** The pipeline refuses to create any of these, but stored data and imports can still contain them. */
export const lookupSecretsCheck: HealthCheck = {
  name: 'lookup_secrets',
  skipWithout: ['store'],
  warnsWhen: `a pillar named \`${LOOKUP_PILLAR_PREFIX}…\` is visible, has an unencrypted value, or is in a root environment other than \`base\``,
  async run({ findFaultyLookupSecrets }) {
    const sentences = (await findFaultyLookupSecrets()).map(describeFault).sort();
    if (sentences.length === 0) return [];
    const list = (limit: number, advice: string) => {
      const rest = sentences.length - limit;
      const more =
        rest > 0
          ? [
              `${formatQuantity(rest, 'more lookup secret needs', 'more lookup secrets need')} a fix. ${advice}`,
            ]
          : [];
      return [...sentences.slice(0, limit), ...more].join(' ');
    };
    const warning = list(MAX_LISTED, 'Fix these first.');
    const shortWarning = list(MAX_EXAMPLES, 'Run "colonnade health --json" to see them.');
    return [{ about: 'secrets', permission: 'estate:read', warning, shortWarning }];
  },
};

function describeFault({ pillar: { pid, name, pillarenv }, fault }: FaultyLookupSecret): string {
  const subject = `${name} (ID ${pid})`;
  const { name: lookupName = name, env = fault === 'root_env' ? pillarenv : undefined } =
    parseLookupPillarName(name) ?? {};
  const create = `colonnade secret create ${shellQuote(lookupName)}${env === undefined ? '' : ` --env ${shellQuote(env)}`}`;
  if (fault === 'visible')
    return `${subject} is visible, so minions get it in their pillar and can't look it up. Delete it and run "${create}", or rename it.`;
  if (fault === 'unencrypted')
    return `${subject} has an unencrypted value. Encrypt it with "colonnade pillar seal ${pid} --field ''", and then rotate it.`;
  return `${subject} is in the root environment ${pillarenv}, which lookups don't search. Store its value with "${create}", and then delete it.`;
}

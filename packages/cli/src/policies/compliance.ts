import { ColonnadeError } from '@colonnade/contracts';
import { checkCompliance, type SaltStateResult } from '@colonnade/policies';
import type { Value } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT } from '../errors.ts';
import { readTextFile } from '../terminal/input.ts';
import { showTableIfAny } from '../terminal/results.ts';
import { asMapping } from './as-mapping.ts';
import { formatGenerationLines } from './explain.ts';

export const complianceCommand = defineCommand({
  path: 'minion compliance',
  summary: 'compare a Salt run with the directives that should have run',
  details:
    'Reports each directive in the minion’s last accepted generation as applied, failed, missing or discarded. The returns are the output of state.apply or jobs.lookup_jid with --out=json; for several minions, also pass --static to salt. They never leave this host. Exits with code 8 if a directive failed or is missing.',
  args: { master: { help: 'logical master' }, id: { help: 'minion' } },
  options: {
    returns: { value: 'FILE', required: true, help: 'Salt’s returns as JSON; use "-" for stdin' },
  },
  examples: [
    [
      'salt web-1 state.apply --out=json | colonnade minion compliance salt-east web-1 --returns -',
      'apply the states and check the result',
    ],
  ],
  async run(session, { args: { master, id }, options: { returns } }) {
    const { out } = session;
    const minionReturn = findMinionReturn(await readJson(returns), id);
    const states = parseStateReturns(minionReturn);
    const response = await session
      .api()
      .call('GET /masters/:master/minions/:id/policies', { params: { master, id } });
    const items = checkCompliance(response.expected, states);
    for (const line of formatGenerationLines(response)) out.note(line);
    if (states.length === 0)
      out.note(`the returns contain no states for ${id}${describeMissingStates(minionReturn)}`);
    if (items.length === 0) out.note('no accepted generation has a rule for this minion');
    if (session.json) await out.json({ generation: response.generation, items });
    else await showTableIfAny(session, items, { 'RULE/DIRECTIVE': 'id', STATUS: 'status', DETAIL: 'detail' });
    return items.some(({ status }) => status === 'failed' || status === 'missing') ? EXIT.differs : EXIT.ok;
  },
});

async function readJson(file: string): Promise<Value> {
  const text = await readTextFile(file, Infinity);
  try {
    return JSON.parse(text);
  } catch {
    throw new ColonnadeError(
      'value_invalid',
      '--returns is not a single JSON document: run salt with --static --out=json',
    );
  }
}

/** `salt` keys its output by minion ID, `salt-call` uses `local`, and a runner wraps all minions in `data`. */
function findMinionReturn(document: Value, minion: string): Value | undefined {
  const root = asMapping(document);
  return asMapping(root.data)[minion] ?? root[minion] ?? root.local;
}

/** Salt returns a string if a minion does not respond, and a list of strings if its states fail to render. */
function describeMissingStates(minionReturn: Value | undefined): string {
  const [first] = [minionReturn].flat();
  return typeof first === 'string' ? `: ${first.split('\n')[0]}` : '';
}

function parseStateReturns(minionReturn: Value | undefined): SaltStateResult[] {
  return Object.entries(asMapping(minionReturn))
    .filter(([key]) => key.includes('_|-'))
    .sort(([, a], [, b]) => Number(asMapping(a).__run_num__) - Number(asMapping(b).__run_num__))
    .map(([key, state]) => {
      // If a state's requisite failed, its ID may appear only in the key.
      const [, id = '', name = ''] = key.split('_|-');
      const { __sls__: sls, result, comment } = asMapping(state);
      return {
        id,
        name,
        sls: String(sls),
        result: result === null ? null : result === true,
        comment: String(comment),
      };
    });
}

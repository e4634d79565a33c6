// A master moves its tree to Colonnade. After an upgrade in place, it keeps the release's module and export.
import { type Installation, startInstallation } from '../installation.ts';
import {
  addSaltMaster,
  buildCompileCommand,
  EXPORT_TREE,
  SALT_RUN,
  SWITCH_TO_COLONNADE,
} from '../salt-master.ts';
import { healthFindingsProbe } from './probes.ts';
import { readStep, restartStep, type Scenario, scriptStep, writeStep } from './step.ts';

const ORCHESTRATE = `${SALT_RUN} state.orchestrate deploy | tee >(cat >&2) | jq -c '{results: [.. | .result? | booleans]}'`;

const ADD_RACK = `colonnade collection create row-4
echo '{field: properties.rack.row, op: eq, value: 4}' > rule.yaml; colonnade collection rule set row-4 --file rule.yaml
colonnade pillar create switch --collection row-4 --value sw-4
colonnade inventory get north web-1 --json | jq '.facts | .properties.rack.row = 4' > facts.json
colonnade inventory send north web-1 --file facts.json`;

const compile = (minion: string, situation: string) =>
  scriptStep(`Salt compiles ${minion}, ${situation}`, buildCompileCommand(minion));

/** Timing decides what is left for this generation to do, so only its exit code counts. */
const waitForRollout = (situation: string, exits: readonly number[]) =>
  readStep('generation run --wait >/dev/null', { name: `generation run --wait, ${situation}`, exits });

export const SALT_SCENARIO: Scenario<Installation> = {
  name: 'salt',
  async start(shell, resources) {
    const installation = await startInstallation(shell, resources);
    await addSaltMaster(installation);
    return installation;
  },
  steps: [
    scriptStep('an orchestration, with the pillar files', ORCHESTRATE),
    scriptStep('salt-run colonnade.export', EXPORT_TREE),
    restartStep('restart after the export', { upgrades: true }),
    scriptStep(
      'salt-run colonnade.compare',
      `${SALT_RUN} colonnade.compare cached=True pillarenv=base workers=1`,
    ),
    readStep('collection list', { name: 'collection list, after the export' }),
    scriptStep('switch the master to Colonnade', SWITCH_TO_COLONNADE),
    compile('web-1', 'after the export'),
    waitForRollout('with every host placed', [0]),
    healthFindingsProbe,
    scriptStep('an orchestration, after the export', ORCHESTRATE),
    scriptStep('add a property to an inventory', `{ ${ADD_RACK}; } >/dev/null`),
    compile('web-1', 'with an added property'),
    compile('web-2', 'without the property'),
    writeStep('minion set north web-9'),
    writeStep('pillar create motd --minion web-1 --value hi >/dev/null'),
    waitForRollout('with an unplaced host', [0, 5]),
    compile('web-9', 'which is unplaced'),
  ],
};

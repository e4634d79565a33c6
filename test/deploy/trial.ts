import { waitFor } from '@colonnade/test-support/wait-for';
import { startAsUser } from '../newcomer/start-as-user.ts';
import type { Operator } from './operator.ts';

export const TRIAL_DATA = 'laptop/.colonnade/data';

/** Starts a trial in the operator's folder `laptop`, and gives it a secret with two versions, a hook and a subscriber. */
export async function startTrial(operator: Operator, program: string) {
  await operator.run('mkdir laptop');
  await using setup = new AsyncDisposableStack();
  const trial = setup.use(await startAsUser(program, operator.resolvePath('laptop'), []));
  await trial.shell(`printf '#!/bin/sh\\n' >note; chmod +x note
ln -s "$PWD/note" .colonnade/data/hooks.d/pillar-changed/10-note
printf zeroth | colonnade pillar create password --root --secret
colonnade service create deployer --type done --save deployer
colonnade subscription set deployer 'pillar.*'
printf first | colonnade pillar replace password --root
colonnade export --output-file estate.yaml`);
  const hasSettled = () =>
    trial.shell(`grep -q password .colonnade/data/audit/audit.log
colonnade hooks history --event pillar-changed --json | grep 10-note`);
  await waitFor('the audit record and the hook', hasSettled, { limitMs: 60_000, everyMs: 1000 });
  setup.move();
  return trial;
}

import { randomUUID } from 'node:crypto';
import type { KubeSite } from './site.ts';

/** Runs the `doctor` CronJob once, and returns its report. */
export async function runDoctor({ run, retryCommand }: KubeSite, nodeOptions = ''): Promise<string> {
  const job = `look-${randomUUID()}`;
  await run(`kubectl create job ${job} --from=cronjob/doctor --dry-run=client -o json |
kubectl set env --local -f - -o json 'NODE_OPTIONS=${nodeOptions}' | kubectl create -f -`);
  await retryCommand(`kubectl get job ${job} -o 'jsonpath={.status.succeeded}{.status.failed}' | grep 1`);
  return await run(`kubectl logs job/${job}`);
}

import {
  ColonnadeError,
  formatQuantity,
  type IngressTlsReport,
  startCall,
  type TlsRotationStep,
  tlsPreviewRotation,
  tlsStatus,
} from '@colonnade/contracts';
import { fromPlain } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT } from '../errors.ts';
import type { Output } from '../terminal/output.ts';

/** A short timeout is enough, because the rotator answers from memory if Kubernetes is slow. */
const STATUS_TIMEOUT_MS = 5000;
/** Allows for the 15 s that the rotator waits for an unresponsive node. */
const PLAN_TIMEOUT_MS = 45_000;
export const TLS_COMMANDS = [
  defineCommand({
    path: 'tls plan',
    group: 'follow the rotation of ingress certificates in Kubernetes',
    summary: 'show what tls-rotator would do for an IngressTLS now',
    details:
      'Requires the key of the NATS user "operator"; see "login --help". tls-rotator reads the source and every node, but changes nothing. A paused IngressTLS is planned as if it were not paused. Exits with 8 if something blocks the plan.',
    args: { name: { help: 'name of an IngressTLS' } },
    examples: [
      ['tls plan common-tls', 'before you resume a paused IngressTLS'],
      ['colonnade tls plan common-tls --json | jq .steps', 'for scripts'],
    ],
    async run(session, { args: { name } }) {
      await using inspector = await session.openInspector();
      const plan = await inspector
        .request(tlsPreviewRotation, { name }, startCall(PLAN_TIMEOUT_MS))
        .catch(explainMissingRotator);
      const { steps, blocked, failures } = plan;
      const { out } = session;
      if (session.json) await out.json(fromPlain(plan));
      else {
        const table = out.table<TlsRotationStep & { order: number }>([
          { title: 'STEP', format: ({ order }) => String(order), align: 'right' },
          { title: 'WHAT', format: ({ kind }) => kind },
          { title: 'WHERE', format: ({ name: target }) => target },
          { title: 'DOES', format: ({ does }) => does },
          { title: 'WHY', format: ({ why }) => why },
        ]);
        if (steps.length > 0) await table.add(steps.map((step, i) => ({ ...step, order: i + 1 })));
        else await out.line('nothing would be changed');
        if (plan.steps_left_off > 0) out.note(`${plan.steps_left_off} more steps`);
        for (const { namespace, reason } of failures) out.note(`${namespace} would fail: ${reason}`);
        if (blocked !== null) out.note(`blocked: ${blocked.reason}: ${blocked.message}`);
      }
      return blocked === null && failures.length === 0 ? EXIT.ok : EXIT.differs;
    },
  }),
  defineCommand({
    path: 'tls status',
    summary: 'show the status of every IngressTLS, or of one and its nodes',
    details:
      'Requires the key of the NATS user "operator"; see "login --help". Exits with 8 if an IngressTLS is not Ready, if no tls-rotator is the leader, or if the status may be out of date because Kubernetes cannot be reached.',
    args: { name: { help: 'name of an IngressTLS', optional: true } },
    examples: [
      ['tls status', 'all of them, one line each'],
      ['tls status common-tls', 'conditions, and the certificate that each host and API server serves'],
      ['colonnade tls status --json | jq .items[].targets', 'for scripts'],
    ],
    async run(session, { args: { name } }) {
      await using inspector = await session.openInspector();
      const filter = name === undefined ? {} : { name };
      const reply = await inspector
        .request(tlsStatus, filter, startCall(STATUS_TIMEOUT_MS))
        .catch(explainMissingRotator);
      const { leader, items, outdated } = reply;
      const { out } = session;
      if (session.json) await out.json(fromPlain(reply));
      else {
        const [firstReport] = items;
        if (name !== undefined && firstReport !== undefined) await printReportDetails(out, firstReport);
        else await printReportTable(out, items);
        if (outdated !== undefined)
          out.note(
            `warning: this status may be out of date, because ${outdated}. Check the API servers and tls-rotator's log`,
          );
        else if (leader === null) out.note('no tls-rotator is the leader, so nothing is rotated');
      }
      return leader !== null && items.every(isReady) ? EXIT.ok : EXIT.differs;
    },
  }),
];

async function explainMissingRotator(error: unknown): Promise<never> {
  const { isNoResponders } = await import('@colonnade/bus');
  if (!(error instanceof ColonnadeError && isNoResponders(error.cause))) throw error;
  throw new ColonnadeError(
    'unavailable',
    'tls-rotator is not running, or cannot reach NATS. To run it on this host, use "colonnade start --kubeconfig FILE"; to install it in a cluster, see docs/automation/tls-rotation.md',
    { cause: error },
  );
}

function findReadyCondition({ conditions }: IngressTlsReport) {
  return conditions.find(({ type }) => type === 'Ready');
}

function isReady(report: IngressTlsReport): boolean {
  return findReadyCondition(report)?.status === 'True' && report.observed_generation === report.generation;
}

function formatTargetCounts({ targets }: IngressTlsReport): string {
  const counts = Object.entries(targets).filter(([, count]) => count > 0);
  return counts.map(([state, count]) => `${count} ${state}`).join(', ') || '-';
}

async function printReportTable(out: Output, items: readonly IngressTlsReport[]): Promise<void> {
  const table = out.table<IngressTlsReport>([
    { title: 'NAME', format: ({ name }) => name },
    { title: 'READY', format: (report) => findReadyCondition(report)?.status ?? '-' },
    { title: 'REASON', format: (report) => findReadyCondition(report)?.reason ?? 'not seen yet' },
    { title: 'EXPIRES', format: ({ source }) => source.not_after ?? '-' },
    { title: 'SECRETS', format: formatTargetCounts },
    { title: 'NODES', format: ({ nodes }) => formatNodeProgress(nodes) },
    { title: 'MESSAGE', format: (report) => findReadyCondition(report)?.message || '-' },
    {
      title: 'SERVED',
      format: ({ conditions }) => conditions.find(({ type }) => type === 'Served')?.status ?? '-',
    },
  ]);
  await table.add(items, { isComplete: true });
  // The columns describe only `Ready`, which can be true while some clients reject the certificate.
  for (const { name, conditions } of items) {
    const degraded = conditions.find(({ type, status }) => type === 'Degraded' && status === 'True');
    if (degraded !== undefined)
      out.note(`warning: ${name} is Degraded (${degraded.reason}): ${degraded.message}`);
  }
}

function formatNodeProgress(nodes: IngressTlsReport['nodes']): string {
  if (nodes.length === 0) return '-';
  return `${nodes.filter(({ phase }) => phase === 'Done').length}/${nodes.length}`;
}

async function printReportDetails(out: Output, report: IngressTlsReport): Promise<void> {
  const { source } = report;
  const staleSuffix = report.observed_generation === report.generation ? '' : ' (for an earlier spec)';
  await out.fields([
    ['name', report.name],
    ['source', `${source.namespace}/${source.name}`],
    ['fingerprint', source.fingerprint ?? '-'],
    ['expires', source.not_after ?? '-'],
    ['paused', report.paused ? 'yes' : 'no'],
    ...report.conditions.map(({ type, status, reason, message, since }) => {
      const explanation = message === '' ? reason : `${reason}: ${message}`;
      return [type, `${status} since ${since}${staleSuffix}, ${explanation}`] as const;
    }),
    ['secrets', formatTargetCounts(report)],
    ...report.failures.map(({ namespace, reason }) => [`  ${namespace}`, reason] as const),
    ['old CAs go', report.drop_old_at ?? '-'],
  ]);
  await printHosts(out, report);
  if (report.nodes.length === 0) return;
  await out.line('');
  const table = out.table<IngressTlsReport['nodes'][number]>([
    { title: 'NODE', format: ({ name }) => name },
    { title: 'ADDRESS', format: ({ address }) => address },
    { title: 'PHASE', format: ({ phase }) => phase },
    { title: 'FINISHED', format: ({ finished_at }) => finished_at || '-' },
    { title: 'CA', format: ({ ca_hash }) => ca_hash.slice(0, 12) || '-' },
    { title: 'MESSAGE', format: ({ message }) => message || '-' },
    {
      title: 'SERVES',
      format: ({ name }) =>
        report.served?.api_servers.find(({ node }) => node === name)?.fingerprint.slice(0, 12) ?? '-',
    },
  ]);
  await table.add(report.nodes, { isComplete: true });
}

async function printHosts(out: Output, { served, source }: IngressTlsReport): Promise<void> {
  if (served === undefined || served.hosts.length === 0) return;
  await out.line('');
  const table = out.table<(typeof served.hosts)[number]>([
    { title: 'HOST', format: ({ host }) => host },
    { title: 'NAMESPACE', format: ({ namespace }) => namespace || '-' },
    { title: 'ADDRESS', format: ({ address }) => address || '-' },
    { title: 'SERVES', format: ({ fingerprint }) => fingerprint?.slice(0, 12) ?? '-' },
    {
      title: 'RESULT',
      format: ({ fingerprint, error }) =>
        error ?? (fingerprint === source.fingerprint ? 'the source' : 'another certificate'),
    },
  ]);
  await table.add(served.hosts);
  if (served.hosts_left_off > 0) out.note(formatQuantity(served.hosts_left_off, 'more host'));
}

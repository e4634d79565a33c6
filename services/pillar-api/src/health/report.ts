import { cutHookOutput, type HealthReport, LIMITS, toIsoTime } from '@colonnade/contracts';
import {
  buildSaltAnswer,
  condenseFindings,
  getCheckKind,
  type HealthFinding,
  listBridgeKeyUses,
  listDatabaseMembers,
  listHealthProblems,
  listIssuerStates,
} from '@colonnade/health';
import type { Principal } from '../auth/authenticate.ts';
import { maySeeHookOutput } from '../auth/hook-output.ts';
import type { HealthExamination } from './examine.ts';
import { computePartStates } from './parts.ts';

/** Builds the report that this caller may see. Only admins and auditors see other users' API tokens. */
export function buildHealthReport(
  examination: HealthExamination,
  { access, tokenId }: Principal,
): HealthReport {
  const { findings, survey, fleet, tls } = examination;
  const { services = [], vitals = [], streams = [], consumers = [] } = survey ?? {};
  const visible = (maySeeHookOutput(access) ? findings : findings.map(omitHookOutput)).filter(
    ({ check, about, permission }) =>
      !permission || access.estateWide.has(permission) || (check === 'token' && about === tokenId),
  );
  const expiries = visible.flatMap(({ check, about: name, expiresAtMs }) => {
    const kind = getCheckKind(check);
    const isListed = expiresAtMs !== undefined && (kind === 'certificate' || kind === 'token');
    return isListed ? { kind, name, at: toIsoTime(expiresAtMs) } : [];
  });
  const condensed = condenseFindings(visible);
  const isCondensed = visible.some((finding, index) => finding !== condensed[index]);
  return {
    at: toIsoTime(Date.now()),
    salt: buildSaltAnswer(examination, visible),
    ...toEntries(visible),
    ...(isCondensed && { condensed: toEntries(condensed) }),
    ...(fleet && { minions: fleet.counts }),
    parts: computePartStates({ ...examination, findings: visible }),
    ...(tls && { rotations: tls.items.map(({ served: _, ...rotation }) => rotation) }),
    services: services.map(({ name, version, started }) => ({ name, version, started_at: started })),
    processes: vitals
      .map(({ service, host, hook_runner }) => ({
        service,
        host,
        ...(hook_runner && { role: hook_runner.role }),
      }))
      .sort((a, b) => a.host.localeCompare(b.host) || a.service.localeCompare(b.service)),
    members: listDatabaseMembers(vitals),
    issuers: listIssuerStates(vitals),
    bridge_keys: listBridgeKeyUses(vitals),
    streams: streams.map(({ name, messages, bytes, maxBytes }) => ({
      name,
      messages,
      bytes,
      max_bytes: Math.max(0, maxBytes),
    })),
    readers: consumers.map(({ stream, name, pending }) => ({ stream, name, waiting: pending })),
    ends: expiries.sort((a, b) => a.at.localeCompare(b.at)).slice(0, LIMITS.pageRows),
  };
}

function omitHookOutput(finding: HealthFinding): HealthFinding {
  const { check, problem } = finding;
  if (problem === undefined || (problem.run === undefined && check !== 'generation')) return finding;
  const summary = cutHookOutput(problem.detail);
  if (summary === problem.detail) return finding;
  const command = problem.run ? `hooks history --event ${problem.run.event}` : 'generation list';
  const detail = `${summary}. An admin can see the hook's output with "colonnade ${command}".`;
  return { ...finding, problem: { ...problem, detail } };
}

function toEntries(findings: readonly HealthFinding[]) {
  const warnings = findings.flatMap(({ warning }) => warning ?? []);
  const reportedFindings = findings.flatMap(({ problem, warning, check, about, part }) =>
    [problem?.title, warning].flatMap((text) => (text ? { text, check, about, ...(part && { part }) } : [])),
  );
  return {
    problems: listHealthProblems(findings),
    ...(warnings.length > 0 && { warnings }),
    ...(reportedFindings.length > 0 && { findings: reportedFindings }),
  };
}

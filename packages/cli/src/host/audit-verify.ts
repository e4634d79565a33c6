import path from 'node:path';
import {
  type ChainViolation,
  listReadableLogSegments,
  type SequenceAndTime,
  verifyLog,
} from '@colonnade/audit-log';
import { type AuditAnchor, ColonnadeError } from '@colonnade/contracts';
import { createProgress } from '@colonnade/service-kit/progress';
import { fromPlain } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT } from '../errors.ts';
import type { Session } from '../session.ts';
import { AUDIT_LOG_FILE_OPTION, resolveAuditLogPath } from './audit-log.ts';

export const auditVerifyCommand = defineCommand({
  path: 'audit verify',
  summary: 'check that nobody has changed the audit log',
  details:
    'Reports the first line that was changed, removed, added or moved, as well as missing files, sequence numbers and anchors. An old file may be missing only if audit-sink recorded its removal. The records kept from removed files are checked too. Anchors are read from the AUDIT_ANCHORS stream as the NATS user "operator". Without them, a completely rewritten log cannot be detected. Exits with 0 if the log is intact, 8 if it is not, or 3 if there is no log.',
  options: { ...AUDIT_LOG_FILE_OPTION, offline: { help: 'do not read the anchors from NATS' } },
  examples: [
    ['audit verify --log audit.log', 'check against the anchors in NATS'],
    ['audit verify --log audit.log --offline', 'check a copy of the log on another host'],
  ],
  async run(session, { options }) {
    const file = resolveAuditLogPath(options, session.env);
    using progress = createProgress();
    progress.update('reading the anchors');
    const anchors = options.offline ? undefined : await readAnchors(session);
    // Read the anchors before verifying. The log keeps growing, so it may then be ahead of the last anchor, but never
    // behind it.
    if (anchors === undefined || anchors.length === 0) await listReadableLogSegments(file);
    progress.update(`checking the hash chain of ${file}`);
    const verification = await verifyLog(file, anchors ?? []);
    const {
      lines,
      anchors: matchedAnchors,
      olderAnchors,
      withoutLog,
      begins,
      ends,
      earlier,
      kept,
    } = verification;
    const violation =
      verification.fault ?? findDeletion(file, verification) ?? findEarlierTampering(file, verification);
    if (violation === undefined && earlier !== undefined)
      session.out.note(
        `warning: the records up to sequence ${begins?.seq} are not in this log, so they were not verified`,
      );
    if (violation === undefined && lines === 0)
      session.out.note('warning: the log is empty, so nothing was verified');
    if (violation === undefined && kept?.unprovenLines)
      session.out.note(
        `warning: the hash chain cannot vouch for ${kept.unprovenLines} of the kept records, because their file was damaged or files were removed without a record`,
      );
    const checkedAnchors = anchors === undefined ? null : matchedAnchors;
    if (session.json) {
      await session.out.json(
        fromPlain({
          lines,
          anchors: checkedAnchors,
          older_anchors: checkedAnchors === null ? null : olderAnchors,
          begins_after: begins ?? null,
          ends_with: ends ?? null,
          without_log: withoutLog,
          ...(kept && { kept_lines: kept.lines }),
          fault: violation ?? null,
        }),
      );
    } else {
      await session.out.fields([
        ['lines in their place', String(lines)],
        ...(kept && session.isHumanReadable
          ? [['kept from removed files', String(kept.lines)] as const]
          : []),
        ['begins after', formatLogPoint(begins)],
        ['ends with', formatLogPoint(ends)],
        ['anchors that agree', checkedAnchors === null ? 'not asked for' : String(checkedAnchors)],
        ['anchors older than the log', checkedAnchors === null ? 'not asked for' : String(olderAnchors)],
        ...withoutLog.map((name) => ['moved away or gone', name] as const),
        ['first fault', violation === undefined ? 'none' : describeViolation(violation)],
      ]);
    }
    return violation === undefined ? EXIT.ok : EXIT.differs;
  },
});

/** `verifyLog` leaves this out, because a backup of the new log is still sound. */
function findDeletion(
  file: string,
  { earlier, olderAnchors, begins }: Awaited<ReturnType<typeof verifyLog>>,
): ChainViolation | undefined {
  if (earlier !== 'deleted' || olderAnchors === 0) return undefined;
  const detail = 'the earlier log was deleted while audit-sink was writing it';
  return { file: path.basename(file), line: 0, seq: begins?.seq ?? 0, what: 'beginning_missing', detail };
}

/** `verifyLog` leaves this out for the same reason. */
function findEarlierTampering(
  file: string,
  { kept }: Awaited<ReturnType<typeof verifyLog>>,
): ChainViolation | undefined {
  if (kept?.tamperedMs === undefined) return undefined;
  const detail = `audit-sink found at ${new Date(kept.tamperedMs).toISOString()} that the kept records had been changed or deleted`;
  return { file: `${path.basename(file)}.kept`, line: 0, seq: 0, what: 'kept_changed', detail };
}

function formatLogPoint(point: SequenceAndTime | undefined): string {
  return point === undefined ? '-' : `sequence ${point.seq}, ${point.time}`;
}

function describeViolation({ what, file, line, seq, detail }: ChainViolation): string {
  const summary = `${what} in ${file}, line ${line}, sequence ${seq}`;
  return detail === undefined ? summary : `${summary}: ${detail}`;
}

/** Returns undefined if NATS is unavailable, because the hash chain is still worth checking without anchors. */
async function readAnchors(session: Session): Promise<AuditAnchor[] | undefined> {
  try {
    await using inspector = await session.openInspector();
    return await inspector.readAnchors();
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    session.out.note(`the anchors were not checked: ${error.message}`);
    return undefined;
  }
}

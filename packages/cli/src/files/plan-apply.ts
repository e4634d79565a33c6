import { ProposalCreated } from '@colonnade/api-client';
import { clipText, formatQuantity, LIMITS, type Plan } from '@colonnade/contracts';
import { classifyEstateFile, SETTINGS_FILE } from '@colonnade/estate-files';
import { fromPlain } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT, usageErrorWithoutHelp } from '../errors.ts';
import { printProposalCreated } from '../review.ts';
import type { Session } from '../session.ts';
import { canAsk, confirm } from '../terminal/prompt.ts';
import { createSuspectedSecretRowPredicate } from './conceal.ts';
import { assertValidDigest } from './digest.ts';
import { isInInheritedFolder, readFolderAtCommit, readWorkingTree } from './folder.ts';
import { findChangedFiles, isAncestor, readHead } from './git.ts';
import { formatPlanMarkdown } from './plan-markdown.ts';
import { buildPlanView, formatPlanText, type PlanWithFileLocations, toPlanJson } from './plan-view.ts';
import {
  buildInvalidFilesPlan,
  type CheckedEstateFolder,
  checkEstateFolder,
  fetchAppliedCommit,
  planOrApplyFiles,
  requireHeadDescendsFrom,
} from './send-files.ts';

const args = { folder: { help: 'the folder that "colonnade pull" wrote' } } as const;
const SHARED_OPTIONS = {
  format: {
    value: 'FORMAT',
    choices: ['text', 'markdown'],
    help: 'text (default), or markdown for a pull request',
  },
  'no-values': { help: 'show what changes, but not the values; for public repositories' },
  after: {
    value: 'COMMIT',
    help: 'the last applied commit, if history was rewritten and HEAD no longer descends from it',
  },
} as const;

type DisplayOptions = { format: 'text' | 'markdown' | undefined; 'no-values': boolean };

/** In order of precedence: the first match decides the exit code. */
const EXIT_BY_PROBLEM: Readonly<Record<Plan['problems'][number]['code'], number>> = {
  invalid: EXIT.usage,
  forbidden: EXIT.denied,
  stale: EXIT.conflict,
  drift: EXIT.conflict,
  deletions: EXIT.refused,
  generated: EXIT.refused,
  broken: EXIT.refused,
  schema: EXIT.refused,
};

const planCommand = defineCommand({
  path: 'plan',
  summary: 'show what the files in a folder would change, overall and for each minion',
  details:
    'Reads the files from disk and changes nothing. The exit code is 0 if the plan can be applied, 2 for invalid files, 5 if it would overwrite manual changes, and 7 for broken references, schema violations or too many deletions.',
  args,
  options: {
    ...SHARED_OPTIONS,
    check: { help: 'exit with 8 if the files differ from the estate at all, or a minion violates a schema' },
  },
  examples: [
    ['plan estate', 'show the changes and their effects'],
    ['plan estate --format markdown', 'format the plan as a pull request comment'],
    ['plan estate --check', 'run nightly to find manual changes'],
  ],
  async run(session, { args: { folder }, options }) {
    const files = await checkEstateFolder(folder, readWorkingTree(folder), session.signal);
    if (files.problems.length > 0) return await showRefusal(session, files, options);
    const after = await fetchAppliedCommit(session, files);
    await requireHeadDescendsFrom(folder, after, options.after);
    const plan = await planOrApplyFiles(session, files, { after, check: options.check });
    const code = await showPlan(session, plan, files, options);
    const drifts = plan.problems.filter((problem) => problem.code === 'drift');
    const findingCount =
      countChanges(plan) + drifts.length + (plan.misfits?.length ?? 0) + (plan.kept?.length ?? 0);
    return options.check && code !== EXIT.usage && findingCount > 0 ? EXIT.differs : code;
  },
});

const applyCommand = defineCommand({
  path: 'apply',
  summary: 'apply the committed files in a folder to Colonnade, all or nothing',
  details:
    'Reads the HEAD commit, not the working tree, and deletes anything that is missing from the files, except for the hidden pillars that the plan names as kept. On a terminal, it shows the plan and asks for confirmation. A commit older than the last applied one changes nothing. The reason defaults to the commit subject. If a protection holds the changes, they become a proposal and the exit code is 9. The other exit codes are the same as for "plan".',
  args,
  options: {
    ...SHARED_OPTIONS,
    confirm: { value: 'DIGEST', help: 'apply only the plan with this digest' },
    yes: { short: 'y', help: 'do not ask for confirmation on a terminal' },
  },
  examples: [['apply estate', 'apply the committed files']],
  calls: ['POST /estate-files/apply'],
  async run(baseSession, { args: { folder }, options }) {
    assertValidDigest(options.confirm, 'plan');
    const { commit, subject } = await readHead(folder);
    const session = baseSession.withReason(subjectToReason(subject));
    const files = await checkEstateFolder(
      folder,
      await readFolderAtCommit(folder, commit),
      session.signal,
      `the commit ${commit.slice(0, 12)} of ${folder}`,
    );
    if (files.problems.length > 0) return await showRefusal(session, files, options);
    if (files.settings?.repository === undefined)
      throw usageErrorWithoutHelp(
        `${SETTINGS_FILE} names no repository; create one with "colonnade repository create", and pull with --repository`,
      );
    await warnAboutUncommittedEdits(session, folder);
    const after = await fetchAppliedCommit(session, files);
    if (
      options.after === undefined &&
      after !== undefined &&
      after !== commit &&
      (await isAncestor(folder, commit, after))
    )
      return await printOutdatedNotice(session, after);
    await requireHeadDescendsFrom(folder, after, options.after);

    const plan = await planOrApplyFiles(session, files, { commit, after });
    if (plan.problems.length > 0) return await showPlan(session, plan, files, options);
    const shouldConfirm =
      canAsk() && !options.yes && options.confirm === undefined && !session.json && countChanges(plan) > 0;
    if (shouldConfirm) {
      await showPlan(session, plan, files, options);
      await confirm(`apply the commit ${commit.slice(0, 12)}`, false);
    }
    const result = await planOrApplyFiles(
      session,
      files,
      { commit, after },
      { confirm: shouldConfirm ? plan.digest : options.confirm },
    ).catch(async (error: unknown) => {
      if (!(error instanceof ProposalCreated)) throw error;
      if (!shouldConfirm && !session.json) await showPlan(session, plan, files, options);
      return error;
    });
    if (result instanceof ProposalCreated)
      return await printProposalCreated(
        session,
        result,
        plan.outcome?.needs?.find(({ missing }) => missing)?.permission,
      );
    if (!shouldConfirm) await showPlan(session, result, files, options);
    if (!session.json) session.out.note(`Applied ${commit.slice(0, 12)} at clock ${result.clock}.`);
    return EXIT.ok;
  },
});

export const PLAN_AND_APPLY_COMMANDS = [planCommand, applyCommand];

function countChanges({ counts }: Plan): number {
  return counts.created + counts.updated + counts.deleted;
}

/** @returns the exit code */
function showRefusal(session: Session, files: CheckedEstateFolder, options: DisplayOptions): Promise<number> {
  return showPlan(session, buildInvalidFilesPlan(files), files, options);
}

/** @returns the exit code */
async function showPlan(
  { out, json }: Session,
  plan: PlanWithFileLocations,
  files: CheckedEstateFolder,
  options: DisplayOptions,
): Promise<number> {
  // Markdown is posted where people without access to the estate can read it.
  const shouldConceal =
    options.format === 'markdown' ? createSuspectedSecretRowPredicate(plan, files) : undefined;
  const view = buildPlanView(plan, { values: !options['no-values'], shouldConceal });
  if (json) await out.json(toPlanJson(plan, { values: !options['no-values'] }));
  else await out.line(options.format === 'markdown' ? formatPlanMarkdown(view) : formatPlanText(view));
  const worst = Object.entries(EXIT_BY_PROBLEM).find(([code]) =>
    plan.problems.some((problem) => problem.code === code),
  );
  return worst?.[1] ?? EXIT.ok;
}

/** Shortens a commit subject to one line that fits in a reason, allowing three bytes per character. */
function subjectToReason(subject: string): string {
  return clipText(subject.replaceAll(/\p{Cc}/gu, ' '), Math.floor(LIMITS.reasonBytes / 3));
}

async function warnAboutUncommittedEdits({ out }: Session, folder: string): Promise<void> {
  const edited = ((await findChangedFiles(folder, 'HEAD')) ?? []).filter(
    (file) => classifyEstateFile(file).kind !== 'ignored' && !isInInheritedFolder(file),
  );
  if (edited.length > 0)
    out.note(
      `warning: ${formatQuantity(edited.length, 'file has', 'files have')} uncommitted changes, which will not be applied: ${edited[0]}`,
    );
}

/**
 * Reports that a later commit has already been applied. This is harmless, and happens when the CI jobs for two merges
 * run out of order.
 */
async function printOutdatedNotice({ out, json }: Session, appliedCommit: string): Promise<number> {
  if (json) await out.json(fromPlain({ outdated: true, applied: appliedCommit }));
  else
    await out.line(`Nothing to do: the later commit ${appliedCommit.slice(0, 12)} has already been applied.`);
  return EXIT.ok;
}

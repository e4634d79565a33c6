import { type ProposalCreated, type ProtectedWriteMode, REVIEWABLE } from '@colonnade/api-client';
import type { ProposalView } from '@colonnade/contracts';
import { decodeOutlineKey, describeFieldPath, parsePath } from '@colonnade/value/outline';
import { type Command, type CommandInput, listCommandApiOperations } from './command.ts';
import { EXIT, usageError } from './errors.ts';
import type { Session } from './session.ts';
import { isTeamMember } from './team-member.ts';
import { escapeLine } from './terminal/escape.ts';

const REVIEW_OPTIONS = {
  propose: { help: 'propose the change for approval instead of writing it' },
  emergency: { help: 'write without approvals or checks; this raises an alert' },
} as const;

/** The commands that can give a pillar a new secret. */
const SECRET_WRITING_COMMANDS: readonly string[] = [
  'pillar create',
  'pillar replace',
  'pillar set',
  'secret create',
  'secret replace',
];
const FOR_GIT_OPTION = {
  'for-git': { help: 'propose a new secret for a pull request, without asking for approval' },
};

/**
 * Adds `--propose` and `--emergency` to a command that a protection may hold. The session sends the choice with each
 * request.
 */
export function withReviewOptions(command: Command): Command {
  if (!listCommandApiOperations(command).some((name) => REVIEWABLE.has(name))) return command;
  const forGit = SECRET_WRITING_COMMANDS.includes(command.path.join(' ')) && FOR_GIT_OPTION;
  return { ...command, options: { ...command.options, ...forGit, ...REVIEW_OPTIONS } };
}

/**
 * Validates the review options before the command prompts or sends anything.
 * @throws ColonnadeError `misconfigured`
 */
export function parseReviewMode(
  { path }: Command,
  { options }: CommandInput,
): ProtectedWriteMode | undefined {
  const mode = (['for-git', 'propose', 'emergency'] as const).find((name) => options[name] === true);
  if (mode !== 'emergency' && options.emergency === true)
    throw usageError(`use either --${mode} or --emergency, not both`);
  // `apply` takes its reason from the commit.
  const hasReason = String(options.reason ?? '').trim() !== '' || path.join(' ') === 'apply';
  if (mode !== undefined && !hasReason) throw usageError(`--${mode} needs --reason`);
  return mode === 'for-git' ? 'git' : mode;
}

/**
 * @param missingPermission a permission that applying the proposal needs, and that its author doesn't have
 * @returns the exit code
 */
export async function printProposalCreated(
  { out, json, api }: Session,
  { proposal }: ProposalCreated,
  missingPermission?: string,
): Promise<number> {
  const { id, protections, sealed, for_git: isForGit } = proposal;
  const state = isForGit ? 'holds the secret until the files are applied' : 'is pending';
  if (json) await out.json(proposal);
  else await out.line(escapeLine(`Nothing was written. Proposal ${id} ${state}.`));
  if (!isForGit && protections.length > 0) await printTeamWarnings({ out, api }, id);
  if (!isForGit) printNextStep(out, { id, protections }, missingPermission);
  if (sealed !== undefined) printSealedLines(out, sealed, isForGit ? 'Set' : 'Or set');
  return EXIT.proposed;
}

/** Tells a member if their team can't approve the proposal. It is stored by now, so a failed lookup is not an error. */
async function printTeamWarnings({ out, api }: Pick<Session, 'out' | 'api'>, id: string): Promise<void> {
  if (!(await isTeamMember({ api }))) return;
  const plan = await api()
    .call('GET /proposals/:id/effects', { params: { id } })
    .catch(() => undefined);
  for (const note of plan?.notes ?? []) if (note.startsWith('Warning: ')) out.note(escapeLine(note));
}

function printNextStep(
  out: Session['out'],
  { id, protections }: Pick<ProposalView, 'id' | 'protections'>,
  missingPermission: string | undefined,
): void {
  const approve = `An approver of ${protections.join(' and of ')} runs: colonnade proposal approve ${id}`;
  const apply = `colonnade proposal apply ${id}`;
  if (missingPermission === undefined)
    out.note(
      protections.length === 0 ? `It needs no approval. To apply it, run: ${apply}` : `${approve} --apply`,
    );
  else {
    if (protections.length > 0) out.note(approve);
    out.note(
      `${protections.length > 0 ? 'Then someone' : 'Someone'} with ${missingPermission} runs: ${apply}`,
    );
  }
}

/** Prints the lines with which a repository's files can take the proposed secrets. */
function printSealedLines(
  out: Session['out'],
  { name, fields }: NonNullable<ProposalView['sealed']>,
  verb: string,
): void {
  for (const { id, path } of fields) {
    const keys = parsePath(path);
    const key = keys.at(-1);
    const label = key === undefined ? name : String(decodeOutlineKey(key));
    const yamlKey = /^[\w.-]+$/u.test(label) ? label : JSON.stringify(label);
    out.note(`${verb} ${describeFieldPath(keys, name)} through git, with this line in its file:`);
    out.note(`  ${/^\d+$/u.test(yamlKey) ? '' : `${yamlKey}: `}!sealed ${id}`);
  }
}

/** Tells the writer which checks each emergency skipped. The write is done, so a failed lookup is not an error. */
export async function printEmergencyWriteNotices({ out, api, emergencies }: Session): Promise<void> {
  for (const id of emergencies) {
    const proposal = await api()
      .call('GET /proposals/:id', { params: { id } })
      .catch(() => undefined);
    for (const problem of proposal?.written?.skipped ?? []) out.note(escapeLine(`Skipped check: ${problem}`));
    out.note(
      escapeLine(`This emergency must be acknowledged. To review it, run: colonnade proposal get ${id}`),
    );
  }
}

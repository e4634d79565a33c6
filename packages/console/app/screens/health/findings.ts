import type { HealthProblem, HealthReport, PartName } from '@colonnade/contracts';
import { hasPermission } from '../../api/client.ts';
import { withLocalTimes } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { PART_DESCRIPTIONS } from '../system/parts.ts';
import { linkToView, SYSTEM_VIEWS, type ViewId } from '../system/views.ts';

/** The page on which a finding can be fixed or looked into. */
export type RemedyPage = { label: string; link: string };
/** A problem or a warning. `view` shows the part that it concerns. */
export type DisplayedFinding = { text: string; problem?: HealthProblem; view?: ViewId; remedy?: RemedyPage };

/** Lists the problems and then the warnings. One whose check has no page of its own leads to the view of its part. */
export function listFindings({ problems, warnings = [], findings }: HealthReport): DisplayedFinding[] {
  const toFinding = (text: string, problem?: HealthProblem): DisplayedFinding => {
    // Two problems can have the same title, whereas a warning's text names its subject.
    const { check, about = '', part } = problem ?? findings?.find((finding) => finding.text === text) ?? {};
    const view: ViewId | undefined = PART_DESCRIPTIONS[part as PartName]?.view;
    const specificRemedy = problem?.proposal
      ? { label: 'Review and acknowledge it', link: linkTo(['proposals', problem.proposal]) }
      : findCheckRemedy(check, about);
    return {
      text: withLocalTimes(text),
      problem: problem && { ...problem, title: withLocalTimes(text), detail: withLocalTimes(problem.detail) },
      view,
      remedy: specificRemedy ?? (view && toSystemViewRemedyPage(view)),
    };
  };
  return [
    ...problems.map((problem) => toFinding(problem.title, problem)),
    ...warnings.map((warning) => toFinding(warning)),
  ];
}

export function toSystemViewRemedyPage(view: ViewId, item?: string): RemedyPage {
  return { label: `Open ${item ?? SYSTEM_VIEWS[view].tab}`, link: linkToView(view, item) };
}

function linkToFailedRuns(event: string): string {
  return linkTo(['activity'], { show: 'hooks', event, status: 'error' });
}

function findCheckRemedy(check: string | undefined, subject: string): RemedyPage | undefined {
  switch (check) {
    case 'dead_letters':
    case 'filling_subscriber':
    case 'inbox':
    case 'webhook':
      return toSystemViewRemedyPage('events', subject);
    case 'waiting': {
      const [flow, service] = subject.split(' ');
      return flow === 'inbox' ? toSystemViewRemedyPage('events', service) : undefined;
    }
    case 'failed_minions':
      return { label: 'Show these minions', link: linkTo(['minions'], { state: 'failed' }) };
    case 'rejected':
      return { label: 'Show these minions', link: linkTo(['minions'], { state: 'rejected' }) };
    case 'minion_states':
    case 'references':
    case 'rekeyed':
    case 'unplaced':
    case 'unregistered':
      return { label: 'Open Minions', link: linkTo(['minions']) };
    case 'approvers':
      return hasPermission('token:read') ? { label: 'Open Tokens', link: linkTo(['tokens']) } : undefined;
    case 'expired_token':
    case 'token':
      return hasPermission('token:read')
        ? { label: 'Open Tokens', link: linkTo(['tokens'], { q: subject }) }
        : undefined;
    case 'hook':
      return { label: 'Show the failed runs', link: linkToFailedRuns(subject) };
    case 'failed_events':
      return { label: 'Show the failed runs', link: linkToFailedRuns('external-event') };
    case 'generation':
      return { label: 'Show the generations', link: linkTo(['activity'], { show: 'generations' }) };
    case 'bridge_key':
    case 'locked_out':
    case 'master_fault':
    case 'master_hosts':
    case 'master_reports':
    case 'master_setup':
    case 'refreshes':
    case 'salt_keys':
    case 'silent_master':
      return toSystemViewRemedyPage('masters', subject);
    case 'limit':
      return toSystemViewRemedyPage('masters');
    default:
      return undefined;
  }
}

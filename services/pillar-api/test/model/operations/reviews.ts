import { type Estate, getBranch, rebase } from '../estate.ts';
import { need, type Proposal, type Run } from '../run.ts';
import { findOwner, type User } from '../users.ts';
import { ADMIN_ONLY, type Chooser, defineOperation, IF_MATCH, ifExists } from './operation.ts';

/** May rename and delete protected minions without approval. */
export const TRUSTED_USER: User = 'remover';

/** A proposal, by the step that made it. */
type AtProposal = { proposal: number };

/** @throws Inapplicable if a later move has made the proposed one a cycle */
export function applyProposal({ before, after }: Proposal, estate: Estate): Estate {
  const result = rebase(before, after, estate);
  for (const [id, { parent }] of Object.entries(result.collections))
    need(parent === estate.collections[id]?.parent || !getBranch(estate, parent).includes(id));
  return result;
}

const findProposal = (run: Run, { proposal }: AtProposal) => need(run.proposals.get(proposal));
const chooseProposal = ({ run, one }: Chooser) => ({ proposal: one([...run.proposals.keys()]) });
const listAuthor = (args: AtProposal, run: Run) => [findProposal(run, args).step.user];
const listApprovers = ({ protections }: Estate) =>
  Object.values(protections).flatMap(({ approvers }) => approvers as User[]);

export const REVIEW_OPERATIONS = {
  enableReviews: defineOperation<object>({
    routes: ['PUT /review'],
    weight: 0,
    choose: () => ({}),
    perform: (_, { write }) => write({ route: 'PUT /review', headers: IF_MATCH, body: { enabled: true } }),
  }),
  protect: defineOperation<{ id: string; approvers: string[] }>({
    routes: ['PUT /protections/:id'],
    weight: 0.8,
    choose({ estate, one }) {
      const id = one(['web-prod', 'pay', 'web'].filter((candidate) => candidate in estate.collections));
      const team = findOwner(estate, `collection ${id}`);
      return { id, approvers: team === undefined ? ['lead'] : ['lead', `${team}-lead`] };
    },
    users: ADMIN_ONLY,
    change(estate, { id, approvers }) {
      estate.protections[id] = need(id in estate.collections && { approvers });
    },
    perform: ({ id, approvers }, { run, write }) =>
      write({
        route: 'PUT /protections/:id',
        params: { id },
        headers: ifExists(run.estate.protections[id]),
        body: { collection: id, approvers, trusted: [`${TRUSTED_USER}:deletions`] },
      }),
  }),
  unprotect: defineOperation<{ id: string }>({
    routes: ['DELETE /protections/:id'],
    weight: 3,
    choose: ({ estate, one }) => ({ id: one(Object.keys(estate.protections)) }),
    users: ADMIN_ONLY,
    change: (estate, { id }) => void (need(estate.protections[id]) && delete estate.protections[id]),
    perform: ({ id }, { write }) =>
      write({ route: 'DELETE /protections/:id', params: { id }, headers: IF_MATCH }),
  }),
  approve: defineOperation<AtProposal>({
    routes: ['POST /proposals/:id/approve'],
    weight: 0,
    choose: chooseProposal,
    users: (_, { estate }) => ['lead', 'lead', ...listApprovers(estate)],
    async perform(args, { run, step, evidence, read, write }) {
      const proposal = findProposal(run, args);
      const params = { id: proposal.id };
      const plan = await read({ route: 'GET /proposals/:id/effects', params });
      if (plan.status !== 200) return plan;
      const before = run.estate;
      const after = applyProposal(proposal, run.estate);
      evidence.reports.push({ user: step.user, source: 'the proposal', body: plan.body, before, after });
      const body = { digest: plan.body.digest };
      const response = await write({ route: 'POST /proposals/:id/approve', params, body });
      if (response.status < 300) proposal.approvals.set(step.user, run.estate);
      return response;
    },
  }),
  applyProposal: defineOperation<AtProposal>({
    routes: ['POST /proposals/:id/apply'],
    weight: 8,
    choose: chooseProposal,
    prepare: (args, { run, estate, chance }) =>
      Object.keys(estate.protections).length > 0 &&
      findProposal(run, args).approvals.size === 0 &&
      chance(0.9)
        ? [{ kind: 'approve', args }]
        : [],
    users: listAuthor,
    change: (estate, args, { run }) =>
      void Object.assign(estate, applyProposal(findProposal(run, args), estate)),
    async perform(args, { run, evidence, write }) {
      const proposal = findProposal(run, args);
      const response = await write({ route: 'POST /proposals/:id/apply', params: { id: proposal.id } });
      if (response.status < 300) evidence.applied = proposal;
      // An outdated or ended proposal would only be refused again.
      if (
        response.status < 300 ||
        proposal.approvals.size > 0 ||
        Object.keys(run.estate.protections).length === 0
      )
        run.proposals.delete(args.proposal);
      return response;
    },
  }),
  closeProposal: defineOperation<AtProposal>({
    routes: ['POST /proposals/:id/close'],
    weight: 1,
    choose: chooseProposal,
    users: listAuthor,
    perform(args, { run, write }) {
      const { id } = findProposal(run, args);
      run.proposals.delete(args.proposal);
      return write({ route: 'POST /proposals/:id/close', params: { id } });
    },
  }),
  acknowledge: defineOperation<object>({
    routes: ['POST /proposals/:id/acknowledge'],
    weight: 1,
    choose: () => ({}),
    users: () => ['lead'],
    async perform(_, { run, write }) {
      const { body } = await run.world.send('lead', {
        route: 'GET /proposals',
        query: { state: 'overridden' },
      });
      const items: { id: string; unacknowledged?: string[] }[] = body.items;
      const { id } = need(items.find(({ unacknowledged = [] }) => unacknowledged.length > 0));
      return await write({ route: 'POST /proposals/:id/acknowledge', params: { id } });
    },
  }),
};

import { type Authority, ColonnadeError, restartCall } from '@colonnade/contracts';
import { viewTime } from '../estate/view-fields.ts';
import { findAllSlots } from '../generated/find.ts';
import { hasOtherBundle, type Slot, showSlot } from '../generated/slots.ts';
import { cutPage, pageOptions, writeCursor } from '../http/pages.ts';
import { implement, type Route } from '../http/route.ts';
import type { Parts } from './parts.ts';

/** The certificate authorities of crypto-kms. Their keys never come here. */
export function authorityRoutes({ estate, kms, generator, config }: Parts): readonly Route[] {
  return [
    implement('POST /authorities', async ({ principal, body: { name, hosts = [], names = [] }, call }) => {
      if (hosts.length + names.length === 0)
        throw new ColonnadeError('unprocessable', 'hosts: give hosts or names, or the CA can sign nothing', {
          field: 'hosts',
        });
      const created = await kms.createAuthority(principal, { name, hosts, names }, call);
      generator.ask();
      return { body: viewAuthority(created) };
    }),
    implement('GET /authorities', async ({ query, call }) => {
      const { rows, next } = cutPage(await kms.listAuthorities(call), pageOptions(query), ({ name }) => name);
      return { body: { items: rows.map(viewAuthority), next_cursor: writeCursor(next) } };
    }),
    implement('POST /authorities/:name/rotate', async ({ principal, params: { name }, call }) => {
      const now = (await kms.listAuthorities(call)).find((one) => one.name === name);
      if (now === undefined) throw new ColonnadeError('not_found', 'there is no such CA');
      const behind = await findBehind(estate.store, now);
      if (behind !== undefined) {
        generator.ask();
        const how = 'try again later; "colonnade health" shows certificates that cannot be issued';
        throw new ColonnadeError('conflict', `the last step has not reached ${showSlot(behind)}: ${how}`);
      }
      // In a large estate, the search takes longer than a request may.
      const rest = restartCall(config.requestBudgetMs, call);
      const next = await kms.rotateAuthority(principal, { name, step: now.step }, rest);
      generator.ask();
      return { body: viewAuthority(next) };
    }),
  ];
}

/** A certificate of this CA that the next step would cut off from its peers. */
async function findBehind(store: Parts['estate']['store'], { name, bundle }: Authority) {
  const isBehind = (slot: Slot) => {
    const { recipe } = slot.source;
    return recipe.type === 'certificate' && recipe.ca === name && hasOtherBundle(slot, bundle);
  };
  for await (const slots of findAllSlots(store)) {
    const behind = slots.find(isBehind);
    if (behind !== undefined) return behind;
  }
  return undefined;
}

function viewAuthority({ name, hosts, names, state, bundle, expires_at_ms }: Authority) {
  return { name, hosts, names, state, expires_at: viewTime(expires_at_ms), bundle };
}

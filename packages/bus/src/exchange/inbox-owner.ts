// An inbox's metadata names the installation, the store and the subscription that created it.
import { ColonnadeError, LOST_DATA_PAGE } from '@colonnade/contracts';
import type { StreamConfig } from '@nats-io/jetstream';

/** The store on whose behalf inboxes are created and deleted. */
export type InboxOwner = {
  storeId: string;
  /** Whether the store was empty when it got its ID. If so, it cannot have created the unmarked inboxes. */
  wasEmpty: boolean;
  installation?: string | undefined;
  formerIds?: readonly string[] | undefined;
};

export function buildOwnerMetadata(
  owner: InboxOwner | undefined,
  subscription: string,
): Record<string, string> {
  if (owner === undefined) return {};
  const { storeId: store, installation } = owner;
  return { store, subscription, ...(installation && { installation }) };
}

export function mayDeleteInbox({ metadata }: StreamConfig, owner: InboxOwner | undefined): boolean {
  if (metadata?.store !== undefined) return metadata.store === owner?.storeId;
  return owner === undefined || (!owner.wasEmpty && owner.installation !== undefined);
}

/**
 * Decides what a subscription does with the inbox that has its name. One that another store of this installation
 * created is borrowed, so that nothing is missing if that store comes back.
 * @returns the inbox's metadata, or undefined if it is a leftover that must be replaced
 * @throws ColonnadeError `conflict` for another installation's inbox
 */
export function planInboxReuse(
  config: StreamConfig,
  subscription: string,
  owner: InboxOwner | undefined,
): Record<string, string> | undefined {
  const { name, description = '', metadata = {} } = config;
  const { installation, subscription: createdFor = description } = metadata;
  if (createdFor === subscription) return { ...metadata, ...buildOwnerMetadata(owner, subscription) };
  if (description === subscription) return metadata;
  if (mayDeleteInbox(config, owner)) return undefined;
  if (
    installation === undefined ||
    installation === owner?.installation ||
    owner?.formerIds?.includes(installation)
  )
    return { ...metadata, subscription: createdFor };
  throw new ColonnadeError(
    'conflict',
    `on the exchange, ${name} belongs to the installation ${installation}, not to ${owner?.installation ?? 'this one'}: check EXCHANGE_URL, or put the exchange's real data back (${LOST_DATA_PAGE})`,
    { reason: 'installation_mismatch' },
  );
}

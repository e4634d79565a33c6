// The NATS user with which root examines a host. No host may have the operator's own key, which reads pillars and salts
// the history's digests.
import { deriveUserNkey } from '@colonnade/bus';
import {
  AUDIT_DEAD_STREAM,
  EVENTS_DEAD_STREAM,
  getBusPermissions,
  mergerExplain,
  tlsPreviewRotation,
} from '@colonnade/contracts';
import type { Installation } from '../installation.ts';

const WITHHELD_SUBJECTS = [
  mergerExplain.subject,
  tlsPreviewRotation.subject,
  ...[AUDIT_DEAD_STREAM, EVENTS_DEAD_STREAM].map((stream) => `$JS.API.DIRECT.GET.${stream}`),
];

export function buildHostOperator({ secrets }: Installation) {
  const { publish, subscribe } = getBusPermissions('operator');
  const isAllowed = (subject: string) => !WITHHELD_SUBJECTS.some((withheld) => subject.startsWith(withheld));
  return {
    // `extractNatsKeys` takes a name of one word for a file in `secrets`.
    name: 'operator on a host',
    ...deriveUserNkey(secrets.nkey('operator'), 'host'),
    permissions: { publish: publish.filter(isAllowed), subscribe },
  };
}

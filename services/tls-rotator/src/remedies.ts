import { CONFIRM_ANNOTATION, RETRY_ANNOTATION } from './kube/client.ts';
import type { IngressTls, IngressTlsSpec } from './spec.ts';
import type { ConditionType, ConditionVerdict } from './status.ts';

type Verdicts = Record<ConditionType, ConditionVerdict>;

/** Leaves room for the command in the 1,000 characters of an Event. */
const MAX_CAUSE_CHARS = 600;

/**
 * Appends the command that fixes the problem to the `Degraded` message.
 * @param namespace the rotator's namespace
 */
export function withRemedy(verdicts: Verdicts, ingress: IngressTls, namespace: string): Verdicts {
  const { Degraded, SecretsSynced } = verdicts;
  // The message for an unconfirmed source already includes its command.
  if (Degraded.status !== 'True' || Degraded.reason === 'SourceUnconfirmed') return verdicts;
  const { reason } = Degraded.reason === 'TargetsNotEqual' ? SecretsSynced : Degraded;
  const message = `${Degraded.message?.slice(0, MAX_CAUSE_CHARS)}. ${describeRemedy(reason, ingress, namespace)}`;
  return { ...verdicts, Degraded: { ...Degraded, message } };
}

/** Returns the command that confirms a certificate that some clients may reject. */
export function formatConfirmCommand(name: string, fingerprint: string): string {
  return `kubectl annotate ingresstls ${name} ${CONFIRM_ANNOTATION}=${fingerprint} --overwrite`;
}

function describeRemedy(reason: string, { metadata: { name }, spec }: IngressTls, namespace: string): string {
  // The API server has filled in the defaults of the CRD.
  const { sourceSecretRef: source, secretName, apiServerOIDC: oidc } = spec as Partial<IngressTlsSpec>;
  const retryCommand = `kubectl annotate ingresstls ${name} ${RETRY_ANNOTATION}="$(date)" --overwrite`;
  const editCommand = `kubectl edit ingresstls ${name}`;
  const formatStoreCommand = (ref: { name: string; key: string } | undefined) =>
    `kubectl -n ${namespace} create secret generic ${ref?.name} --from-file=${ref?.key}=FILE --dry-run=client -o yaml | kubectl replace -f -`;
  const createCommand = `kubectl -n ${source?.namespace} create secret generic ${source?.name} --type=kubernetes.io/tls --from-file=tls.crt --from-file=tls.key --from-file=${oidc?.caKey ?? 'ca.crt'}`;
  const replaceCommand = `${createCommand} --dry-run=client -o yaml | kubectl replace -f -`;
  switch (reason) {
    case 'SourceMissing':
      return `Create it: ${createCommand}`;
    case 'SourceIncomplete':
    case 'SourceInvalid':
    case 'SourceNotYetValid':
    case 'ExpiresSoon':
    case 'ChainMalformed':
    case 'CABundleExpired':
      return `Have its issuer renew the source, or replace it: ${replaceCommand}`;
    case 'ChainIncomplete':
      // The cause already says which file to change.
      return `Then update the source: ${replaceCommand}`;
    case 'SourceForbidden':
    case 'NotPermitted':
      return `Add the name: kubectl edit clusterrole colonnade-tls-rotator && ${retryCommand}`;
    case 'NotAllowed':
      return `Allow it (kubectl -n ${namespace} edit deployment/tls-rotator role/tls-rotator), or change the spec: ${editCommand}`;
    case 'SpecInvalid':
    case 'APIServerNameWrong':
      return `Correct the spec: ${editCommand}`;
    case 'Conflict':
      return `Add the namespace to excludeNamespaces: ${editCommand}`;
    case 'Contested':
      return `Stop the other writer, then run: ${retryCommand}`;
    case 'TargetCAOutdated':
      return `Update or remove that ca.crt, or dismiss this warning: ${retryCommand}`;
    case 'OtherSecretType':
      return `If createIfMissing is set, just delete the Secret: kubectl -n NAMESPACE delete secret ${secretName}`;
    case 'OtherCertificate':
      return `Nodes keep the old CA until this is fixed. Check the ingress controller's log, or restart it. Then run: ${retryCommand}`;
    case 'HostNotNamed':
      return `Reissue the source certificate to cover that host, or give its Ingress a different Secret. Then run: ${retryCommand}`;
    case 'HostKeyRefused':
      return `Store the verified host keys of all nodes: ${formatStoreCommand(oidc?.ssh?.knownHostsSecretRef)}`;
    case 'SSHKeyRefused':
      return `Add the public key to authorized_keys on the node, or store a different key: ${formatStoreCommand(oidc?.ssh?.keySecretRef)}`;
    case 'ForwardingRefused':
      return 'Set "AllowTcpForwarding local" in its sshd_config and add that address to any PermitOpen list, then run this on the node: systemctl reload sshd';
    case 'DowntimeNotAllowed':
      return `Allow it: kubectl patch ingresstls ${name} --type=merge -p '{"spec":{"apiServerOIDC":{"restart":{"allowDowntime":true}}}}'`;
    default:
      return `Fix the cause, then run: ${retryCommand}`;
  }
}

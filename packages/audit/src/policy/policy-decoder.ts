import { anything, bool, type Decoder, int64, list, map, optional, struct, text, time } from './decode.ts';

const stringList = list(text);

/** metav1.ObjectMeta. It is never used, but invalid metadata is rejected, as in Kubernetes. */
const objectMeta = struct({
  name: text,
  generateName: text,
  namespace: text,
  selfLink: text,
  uid: text,
  resourceVersion: text,
  generation: int64,
  creationTimestamp: time,
  deletionTimestamp: time,
  deletionGracePeriodSeconds: int64,
  labels: map(text),
  annotations: map(text),
  finalizers: stringList,
  ownerReferences: list(
    struct({
      apiVersion: text,
      kind: text,
      name: text,
      uid: text,
      controller: bool,
      blockOwnerDeletion: bool,
    }),
  ),
  managedFields: list(
    struct({
      manager: text,
      operation: text,
      apiVersion: text,
      time,
      fieldsType: text,
      fieldsV1: anything,
      subresource: text,
    }),
  ),
});

/** audit.k8s.io/v1 Policy. */
export const policyDecoder = struct({
  kind: text,
  apiVersion: text,
  metadata: objectMeta,
  rules: list(
    struct({
      level: text,
      users: stringList,
      userGroups: stringList,
      verbs: stringList,
      resources: list(struct({ group: text, resources: stringList, resourceNames: stringList })),
      namespaces: stringList,
      nonResourceURLs: stringList,
      omitStages: stringList,
      omitManagedFields: optional(bool),
    }),
  ),
  omitStages: stringList,
  omitManagedFields: bool,
});

/** A decoded Policy whose strings have not been validated yet. */
export type RawPolicy = typeof policyDecoder extends Decoder<infer T> ? T : never;

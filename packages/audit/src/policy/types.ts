import { AUDIT_LEVELS, type AuditStage } from '@colonnade/contracts';

export type AuditLevel = (typeof AUDIT_LEVELS)[number];

/** One entry of a rule's `resources`. */
export type GroupResources = {
  group: string;
  resources: readonly string[];
  resourceNames: readonly string[];
};

/** audit.k8s.io/v1 PolicyRule: an empty list means "any". */
export type PolicyRule = {
  level: AuditLevel;
  users: readonly string[];
  userGroups: readonly string[];
  verbs: readonly string[];
  resources: readonly GroupResources[];
  namespaces: readonly string[];
  nonResourceURLs: readonly string[];
  omitStages: readonly AuditStage[];
  /** If undefined, the policy-wide value applies. */
  omitManagedFields: boolean | undefined;
};

/** A validated audit.k8s.io/v1 Policy, with at least one rule and nothing that Kubernetes would reject. */
export type AuditPolicy = {
  rules: readonly PolicyRule[];
  omitStages: readonly AuditStage[];
  omitManagedFields: boolean;
};

/** The Kubernetes authorizer attributes that a policy matches on. Fields that don't apply are empty strings. */
export type AuditAttributes = {
  user: { name: string; groups: readonly string[] } | undefined;
  verb: string;
  /** False for a non-resource URL, where `path` takes the place of the resource fields. */
  isResource: boolean;
  apiGroup: string;
  resource: string;
  subresource: string;
  namespace: string;
  name: string;
  path: string;
};

export type AuditDecision = {
  level: AuditLevel;
  omitStages: readonly AuditStage[];
  omitManagedFields: boolean;
  /** Set if the rule drops successful publishes, which are otherwise always recorded. */
  dropsPublishes?: true;
};

/** Whether `level` records at least as much as `minimum`. */
export function isLevelAtLeast(level: AuditLevel, minimum: AuditLevel): boolean {
  return AUDIT_LEVELS.indexOf(level) >= AUDIT_LEVELS.indexOf(minimum);
}

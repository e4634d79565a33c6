// The keys of colonnade.yaml that only apply in Kubernetes. Pods read the parsed file again, so every result must also
// be valid input.
import { isIPv4 } from 'node:net';
import { z } from 'zod';

const NODE_PORTS = { first: 30_000, last: 32_767 };

const zName = z
  .string()
  .regex(/^[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?$/u, 'must be a Kubernetes name, in lowercase');
const zNames = z.array(zName, 'must be a list of names, such as [one, two]');
const zStrings = z.record(z.string(), z.string());
const LABEL_SEGMENT = '[A-Za-z0-9](?:[\\w.-]{0,61}[A-Za-z0-9])?';
const DNS_LABEL = '[a-z0-9](?:[a-z0-9-]*[a-z0-9])?';
const LABEL_NAME = new RegExp(`^(?:(?=.{1,253}/)${DNS_LABEL}(?:\\.${DNS_LABEL})*/)?${LABEL_SEGMENT}$`, 'u');
const LABEL_VALUE = new RegExp(`^(?:${LABEL_SEGMENT})?$`, 'u');
const zLabels = z.record(
  z.string().regex(LABEL_NAME),
  z
    .string()
    .regex(
      LABEL_VALUE,
      'must be at most 63 letters, digits, "-", "_" or ".", with a letter or digit at each end',
    ),
  {
    error: ({ code }) =>
      code === 'invalid_key' ? 'is not a valid label name, such as team or example.com/team' : undefined,
  },
);
const zRanges = z.array(
  z.union([z.cidrv4(), z.cidrv6()], 'must be a range such as 10.1.0.0/16, or 10.1.2.3/32 for one address'),
  'must be a list of ranges, such as [10.1.0.0/16]',
);
const zWholeNumber = z.string().regex(/^\d+$/u, 'must be a whole number').transform(Number);

const zGatewayEndpoint = z
  .strictObject({
    address: z
      .string()
      .toLowerCase()
      .regex(/^[a-z0-9][a-z0-9.-]*$/u, 'must be a host name or an IPv4 address. A port goes in "port"'),
    port: zWholeNumber.pipe(z.number().min(1).max(65_535)).optional(),
    allow: zRanges.min(1, 'needs a range, or nobody could connect'),
    type: z.enum(['LoadBalancer', 'NodePort', 'ExternalIP']).default('LoadBalancer'),
    annotations: zStrings.optional(),
  })
  .refine(
    ({ type, port }) => type !== 'NodePort' || port !== undefined,
    `"type: NodePort" needs a "port", usually from ${NODE_PORTS.first} to ${NODE_PORTS.last}`,
  )
  .refine(
    ({ type, address }) => type !== 'ExternalIP' || isIPv4(address),
    '"type: ExternalIP" needs an IPv4 address',
  );

const zToleration = z.strictObject({
  key: z.string().optional(),
  operator: z.enum(['Equal', 'Exists']).optional(),
  value: z.string().optional(),
  effect: z.enum(['NoSchedule', 'PreferNoSchedule', 'NoExecute']).optional(),
  tolerationSeconds: zWholeNumber.optional(),
});

const zPods = z.strictObject({
  node_selector: zLabels.optional(),
  tolerations: z
    .array(zToleration, 'must be a list, such as [{key: dedicated, operator: Exists}]')
    .optional(),
  pull_secrets: zNames.optional(),
  priority_class: zName.optional(),
  storage_class: zName.optional(),
  labels: zLabels.optional(),
  annotations: zStrings.optional(),
  user: z
    .string()
    .regex(/^(?:auto|[1-9]\d{0,9})$/u, 'must be a user ID other than 0, or "auto" if the cluster assigns one')
    .optional(),
  limits: z
    .strictObject({
      cpu: z
        .string()
        .regex(/^(?:\d+m|\d+(?:\.\d+)?)$/u, 'must be a number of cores, such as 2 or 500m')
        .optional(),
      memory: z
        .string()
        .regex(/^\d+(?:\.\d+)?[MG]i$/u, 'must be a size such as 2Gi or 1536Mi')
        .optional(),
    })
    .optional(),
});

const zTlsRotator = z.strictObject({
  source_namespaces: zNames.min(1, 'needs a namespace'),
  secret_names: zNames.min(1, 'needs a name').optional(),
  node_addresses: zRanges.optional(),
});

export const KUBERNETES_CONFIG_FIELDS = {
  size: z.enum(['small', 'standard'], 'must be small or standard').optional(),
  outside: z
    .strictObject({ bridge: zGatewayEndpoint.optional(), exchange: zGatewayEndpoint.optional() })
    .optional(),
  pods: zPods.optional(),
  tls_rotator: zTlsRotator.optional(),
};

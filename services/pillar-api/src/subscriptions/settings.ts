import {
  commaSeparated,
  filePath,
  type InferConfig,
  optionalSecretSetting,
  optionalSetting,
  plainText,
  seconds,
  setting,
  urlWithProtocol,
  wholeNumber,
} from '@colonnade/service-kit';

export const exchangeSettings = {
  exchangeUrl: optionalSetting('EXCHANGE_URL', plainText, {
    help: 'NATS servers for outside services, separated by commas. Unset: no subscriptions',
  }),
  exchangeKey: optionalSecretSetting('EXCHANGE_KEY', {
    help: 'Key of the exchange, from `colonnade bus exchange`',
  }),
  exchangeCaFile: optionalSetting('EXCHANGE_CA_FILE', filePath, {
    help: "CA certificate for the exchange's servers",
  }),
  exchangeReplicas: setting('EXCHANGE_REPLICAS', wholeNumber({ min: 1, max: 5 }), {
    default: '1',
    help: 'Number of replicas of each inbox. Use 3 if the exchange is a cluster',
  }),
  inboxEvents: setting('INBOX_EVENTS', wholeNumber({ min: 1 }), {
    default: '10000',
    help: 'Maximum number of untried events in one inbox, which also holds five times as many retrying or dead ones. Additional events wait in their streams',
  }),
  deliveryAttemptsS: setting('DELIVERY_ATTEMPTS_S', commaSeparated(seconds({ min: 1 }), { min: 1 }), {
    default: '30,60,300,1800,7200,21600,43200,60',
    help: 'Seconds to wait after each attempt before an unacknowledged event is redelivered or becomes a dead letter',
  }),
  webhookOrigins: optionalSetting('WEBHOOK_ORIGINS', commaSeparated(urlWithProtocol('https:', 'http:')), {
    help: 'Origins to which events may be pushed, such as `https://shop.example`, separated by commas. Unset: none',
  }),
};

export type ExchangeConfig = InferConfig<typeof exchangeSettings> & {
  apiRole: 'all' | 'api' | 'events';
  requestBudgetMs: number;
  isRehearsal: boolean;
  hostName?: string | undefined;
};

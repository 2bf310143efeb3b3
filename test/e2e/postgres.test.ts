import { startPostgres } from '../support/postgres';
import { startVault } from '../support/vault';
import { testLifeOn } from './cases/backendLife';

describe('a cluster with its state in PostgreSQL and its key in Vault', function () {
  this.timeout(1_200_000);

  testLifeOn(30, async () => {
    const [postgres, vault] = await Promise.all([startPostgres(), startVault()]);
    return {
      environment: { PULUMI_BACKEND_URL: postgres.url, PULUMI_CONFIG_PASSPHRASE_FILE: '', ...vault.environment },
      flags: ['--secrets-provider', vault.provider],
      secrets: [postgres.password, vault.environment.VAULT_SERVER_TOKEN],
      stop: () => postgres.stop().then(vault.stop),
    };
  });
});

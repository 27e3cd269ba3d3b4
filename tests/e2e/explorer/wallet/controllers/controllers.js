// Connects MetaMask's network, gas fee and transaction controllers. Stand-ins replace the extension's other controllers.

import { GasFeeController } from "@metamask/gas-fee-controller";
import { Messenger, MOCK_ANY_NAMESPACE } from "@metamask/messenger";
import { NetworkController } from "@metamask/network-controller";
import { TransactionController } from "@metamask/transaction-controller";
import { FIRST_CHAIN, fetchRpc } from "./rpc.js";

/** Convert the parameters of `wallet_addEthereumChain` to the network controller's format. */
export function configurationOf(chain) {
  const explorers = chain.blockExplorerUrls ?? [];
  return {
    chainId: chain.chainId,
    name: chain.chainName,
    nativeCurrency: chain.nativeCurrency.symbol,
    rpcEndpoints: [{ type: "custom", url: chain.rpcUrls[0] }],
    defaultRpcEndpointIndex: 0,
    blockExplorerUrls: explorers,
    defaultBlockExplorerUrlIndex: explorers.length > 0 ? 0 : undefined,
  };
}

function registerStandIns(messenger, { keys, selectedAccount, approveTransaction }) {
  const addresses = [...keys.keys()];
  const accounts = addresses.map((address) => ({ address, type: "eip155:eoa" }));
  const handlers = {
    "AccountsController:getSelectedAccount": () => ({ address: selectedAccount() }),
    "AccountsController:getState": () => ({ internalAccounts: { accounts } }),
    "AnalyticsController:getState": () => ({}),
    "ApprovalController:addRequest": async ({ id }) => {
      await approveTransaction(id);
      return { resultCallbacks: { success() {}, error() {} } };
    },
    "ConfigRegistryController:getNetworkConfigByCaip2ChainId": () => undefined,
    "ConfigRegistryController:getState": () => ({ configs: { networks: {} } }),
    "ConnectivityController:getState": () => ({ connectivityStatus: "online" }),
    "KeyringController:getState": () => ({ keyrings: [{ type: "Simple Key Pair", accounts: addresses }] }),
    "KeyringController:signTransaction": async (transaction, from) => transaction.sign(keys.get(from.toLowerCase())).toJSON(),
    "RemoteFeatureFlagController:getState": () => ({ remoteFeatureFlags: {} }),
  };
  for (const [action, handler] of Object.entries(handlers)) messenger.registerActionHandler(action, handler);
}

function createNetworks(messenger) {
  const first = configurationOf(FIRST_CHAIN);
  first.rpcEndpoints[0].networkClientId = "first";
  const networks = new NetworkController({
    messenger,
    infuraProjectId: "unused",
    getRpcServiceOptions: () => ({ fetch: fetchRpc, btoa }),
    state: { selectedNetworkClientId: "first", networksMetadata: {}, networkConfigurationsByChainId: { [first.chainId]: first } },
  });
  networks.init();
  return networks;
}

/**
 * Return the `networks` and `transactions` controllers.
 *
 * `owner.keys` maps addresses in lower case to private keys. `owner.approveTransaction` gets a transaction's id, and throws to decline.
 */
export function createControllers(owner) {
  const messenger = new Messenger({ namespace: MOCK_ANY_NAMESPACE });
  registerStandIns(messenger, owner);
  const networks = createNetworks(messenger);
  // The transaction controller reaches this one through the messenger.
  new GasFeeController({
    messenger,
    state: { nonRPCGasFeeApisDisabled: true },
    EIP1559APIEndpoint: "",
    legacyAPIEndpoint: "",
    getProvider: () => networks.getSelectedNetworkClient().provider,
    getCurrentNetworkEIP1559Compatibility: () => networks.getEIP1559Compatibility(),
    getCurrentNetworkLegacyGasAPICompatibility: () => false,
  });
  const transactions = new TransactionController({
    messenger,
    hooks: {},
    disableSwaps: true,
    getPermittedAccounts: async () => owner.permittedAccounts(),
    isFirstTimeInteractionEnabled: () => false,
    isSimulationEnabled: () => false,
  });
  return { networks, transactions };
}

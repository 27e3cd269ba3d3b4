// Prints the messages between shards that a node gossips, one JSON object per line. See docs/reference/protocol/wire.md.
import { lookup } from "node:dns/promises";
import { ByteListType, ByteVectorType, ContainerType, ListCompositeType, UintBigintType, UintNumberType } from "@chainsafe/ssz";
import { generateKeyPair } from "@libp2p/crypto/keys";
import { gossipsub } from "@libp2p/gossipsub";
import { identify } from "@libp2p/identify";
import { noise } from "@libp2p/noise";
import { tcp } from "@libp2p/tcp";
import { lpStream } from "@libp2p/utils";
import { yamux } from "@libp2p/yamux";
import { multiaddr } from "@multiformats/multiaddr";
import { createLibp2p } from "libp2p";

const uint32 = new UintNumberType(4);
const uint64 = new UintBigintType(8);
const uint256 = new UintBigintType(32);
const address = new ByteVectorType(20);
const CrossShardReceipt = new ContainerType({
  source: uint32,
  destination: uint32,
  nonce: uint64,
  kind: new UintNumberType(1),
  sender: address,
  to: address,
  amount: uint256,
  gas_limit: uint64,
  fee: uint256,
  refund_to: address,
  data: new ByteListType(4096),
});
const Bundle = new ContainerType({
  source: uint32,
  destination: uint32,
  first_nonce: uint64,
  accumulator_before: new ByteVectorType(32),
  receipts: new ListCompositeType(CrossShardReceipt, 64),
});

function fail(message) {
  console.error(message);
  process.exit(1);
}

// The default id of js-libp2p starts with the author's public key. A node's starts with the author's peer id.
function messageId({ from, sequenceNumber }) {
  const number = Buffer.alloc(8);
  number.writeBigUInt64BE(sequenceNumber);
  return Buffer.concat([from.toMultihash().bytes, number]);
}

// An empty response shows that we are alive. To any other request than the empty one, it means that we lack the data.
async function respond(stream) {
  const frames = lpStream(stream, { maxDataLength: 1024 * 1024 });
  await frames.read();
  await frames.write(new Uint8Array());
  await stream.close();
}

const [, host, port, peerId] =
  /^\[?(.+?)\]?:(\d+):(\w+)$/.exec(process.argv[2] ?? "") ?? fail("give a peer address from `shardnet status`, as HOST:PORT:PEERID");

const observer = await createLibp2p({
  privateKey: await generateKeyPair("secp256k1"),
  transports: [tcp()],
  connectionEncrypters: [noise()],
  streamMuxers: [yamux()],
  // GossipSub requires the identify service, although nodes do not speak its protocol.
  services: { identify: identify(), pubsub: gossipsub({ msgIdFn: messageId }) },
});
await observer.handle("/shardnet/sync/1", respond);
observer.addEventListener("peer:disconnect", () => fail("the connection has ended: if the node still runs, its log says why"));

const { pubsub } = observer.services;
pubsub.addEventListener("subscription-change", ({ detail }) => {
  for (const { topic } of detail.subscriptions) {
    if (/^\/shardnet\/[0-9a-f]{16}\/receipts\/\d+$/.test(topic) && !pubsub.getTopics().includes(topic)) {
      pubsub.subscribe(topic);
      console.error(`listening to ${topic}`);
    }
  }
});
pubsub.addEventListener("message", ({ detail }) => {
  for (const receipt of Bundle.deserialize(detail.data).receipts) {
    console.log(JSON.stringify(CrossShardReceipt.toJson(receipt)));
  }
});

try {
  const ip = await lookup(host, { order: "ipv4first" });
  await observer.dial(multiaddr(`/ip${ip.family}/${ip.address}/tcp/${port}/p2p/${peerId}`));
} catch (error) {
  fail(`cannot connect (${error.message}): check the peer address with \`shardnet status\`, and read the node's log`);
}

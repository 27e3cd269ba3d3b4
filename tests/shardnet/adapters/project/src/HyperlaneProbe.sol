// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;

interface IProbedMailbox {
    function nonce() external view returns (uint32);
    function latestDispatchedId() external view returns (bytes32);
    function processor(bytes32 id) external view returns (address);
    function processedAt(bytes32 id) external view returns (uint48);
}

/// A sender, recipient, hook and security module that logs what it sees. It rejects plain transfers.
/// The first three bytes of a message's body select its reactions as recipient, hook and module.
contract HyperlaneProbe {
    enum Reaction { Accept, Revert, RevertWithoutData, Decline, CallMailbox, BurnGas, Work }

    uint256 private constant FEE = 1000;
    IProbedMailbox private immutable mailbox;
    uint8 public immutable moduleType;
    bytes private moduleOutput;

    event Called(address caller, uint256 value, bytes data, uint32 nonce, bytes32 latestId);
    event Verifying(address processor, bool isInThisBlock);

    error ProbeRejects(uint256 role);

    constructor(IProbedMailbox mailbox_, uint8 moduleType_) payable {
        mailbox = mailbox_;
        moduleType = moduleType_;
    }

    /// Set the raw output of `interchainSecurityModule`. A single byte makes it revert.
    function setModule(bytes calldata output) external {
        moduleOutput = output;
    }

    function interchainSecurityModule() external view {
        bytes memory output = moduleOutput;
        require(output.length != 1);
        assembly { return(add(output, 32), mload(output)) }
    }

    function forward(bytes calldata data) external payable returns (bytes memory) {
        return callMailbox(data, msg.value);
    }

    function handle(uint32, bytes32, bytes calldata body) external payable {
        react(body, 0);
    }

    /// The quote depends on all arguments, so it shows what the mailbox passes.
    function quoteDispatch(bytes calldata, bytes calldata message) external view returns (uint256) {
        if (reactionTo(message[77:], 1) == Reaction.Revert) revert ProbeRejects(1);
        return FEE + uint16(uint256(keccak256(abi.encode(msg.sender, msg.data))));
    }

    function postDispatch(bytes calldata, bytes calldata message) external payable {
        require(msg.value >= FEE, "the probe is unpaid");
        react(message[77:], 1);
    }

    function verify(bytes calldata, bytes calldata message) external returns (bool) {
        emit Verifying(mailbox.processor(keccak256(message)), mailbox.processedAt(keccak256(message)) == block.number);
        return react(message[77:], 2);
    }

    function react(bytes calldata body, uint256 role) private returns (bool) {
        emit Called(msg.sender, msg.value, msg.data, mailbox.nonce(), mailbox.latestDispatchedId());
        Reaction reaction = reactionTo(body, role);
        if (reaction == Reaction.Revert) revert ProbeRejects(role);
        require(reaction != Reaction.RevertWithoutData);
        if (reaction == Reaction.CallMailbox) callMailbox(body[64:], 200_000 gwei);
        if (reaction == Reaction.BurnGas) assembly { invalid() }
        // This much memory costs about two million gas.
        if (reaction == Reaction.Work) assembly { log0(1000000, 1) }
        return reaction != Reaction.Decline;
    }

    function reactionTo(bytes calldata body, uint256 role) private pure returns (Reaction) {
        return body.length < 64 ? Reaction.Accept : Reaction(uint8(body[role]));
    }

    function callMailbox(bytes calldata data, uint256 value) private returns (bytes memory) {
        (bool success, bytes memory output) = address(mailbox).call{value: value}(data);
        if (!success) assembly { revert(add(output, 32), mload(output)) }
        return output;
    }
}

/// Replaces the validators of the published mailbox's default module. The test attests each message that was dispatched.
contract AttestedModule {
    uint8 public constant moduleType = 6;
    mapping(bytes32 id => bool) private isAttested;

    function attest(bytes32 id) external {
        isAttested[id] = true;
    }

    function verify(bytes calldata, bytes calldata message) external view returns (bool) {
        return isAttested[keccak256(message)];
    }
}

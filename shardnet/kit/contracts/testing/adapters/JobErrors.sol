// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

/// The reasons of failed jobs that `IAdapter` does not declare. Forge decodes only the errors that it has compiled.
interface JobErrors {
    /// Outbox skipped or failed the delivery of a part of the message `id`. `output` is that delivery's revert data.
    error MessageUndelivered(bytes32 id, bytes output);
    /// LayerZero: the receiver rejects the sender. Call `setPeer` on the receiver.
    error PathNotAllowed(uint32 srcEid, bytes32 sender);
    /// LayerZero: the options give this compose index no gas.
    error ComposeGasMissing(uint16 index);
    /// ERC-7786: `receiveMessage` did not return its selector.
    error WrongReturnValue(bytes32 returned);
}

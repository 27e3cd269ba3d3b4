// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Origin} from "../../../layerzero/Types.sol";
import {Attestations, ILzEndpoint} from "../Interfaces.sol";
import {hasRole, VERIFIER} from "../Roles.sol";
import {MessageLibrary, UlnConfig} from "./MessageLibrary.sol";

/// Plays ReceiveUln302: commits a message to the endpoint once the receiver's verifiers have attested it.
///
/// An application's own verifier attests with `verify`. The adapter's verifiers attest every message that has arrived. One operator has
/// another address on each chain, so they are matched by number: as many attest as the sender has paid.
contract LayerZeroReceiveLibrary is MessageLibrary {
    struct Vote {
        bool submitted;
        uint64 confirmations;
    }

    uint8 public constant messageLibType = 1;

    mapping(bytes32 headerHash => mapping(bytes32 payloadHash => mapping(address verifier => Vote))) public hashLookup;

    event PayloadVerified(address dvn, bytes header, uint256 confirmations, bytes32 proofHash);

    error LZ_ULN_InvalidPacketHeader();
    error LZ_ULN_InvalidPacketVersion();
    error LZ_ULN_InvalidEid();
    /// The receiver requires more verifiers or confirmations than the sender has paid for, or its own verifier has yet to attest.
    error LZ_ULN_Verifying();

    function verify(bytes calldata header, bytes32 payloadHash, uint64 confirmations) external {
        hashLookup[keccak256(header)][payloadHash][msg.sender] = Vote(true, confirmations);
        emit PayloadVerified(msg.sender, header, confirmations, payloadHash);
    }

    /// Make an attested message runnable, which uses up its votes. Anybody may.
    function commitVerification(bytes calldata header, bytes32 payloadHash) external {
        require(header.length == 81, LZ_ULN_InvalidPacketHeader());
        require(header[0] == 0x01, LZ_ULN_InvalidPacketVersion());
        require(uint32(bytes4(header[45:49])) == ILzEndpoint(adapter).eid(), LZ_ULN_InvalidEid());
        Origin memory origin = Origin(uint32(bytes4(header[9:13])), bytes32(header[13:45]), uint64(bytes8(header[1:9])));
        address receiver = address(bytes20(header[61:81]));
        UlnConfig memory config = getUlnConfig(receiver, origin.srcEid);
        bytes32 headerHash = keccak256(header);
        require(verifiable(config, headerHash, payloadHash), LZ_ULN_Verifying());
        for (uint256 i; i < verifierCount(config); i++) delete hashLookup[headerHash][payloadHash][verifierAt(config, i)];
        ILzEndpoint(adapter).verify(origin, receiver, payloadHash);
    }

    /// Return whether all required verifiers have attested a message, and enough of the optional ones.
    function verifiable(UlnConfig memory config, bytes32 headerHash, bytes32 payloadHash) public view returns (bool) {
        Attestations memory paid = ILzEndpoint(adapter).attestations(headerHash, payloadHash);
        uint256 unmatched = paid.confirmations < config.confirmations ? 0 : paid.count;
        uint256 votes;
        for (uint256 i; i < verifierCount(config); i++) {
            address verifier = verifierAt(config, i);
            Vote storage vote = hashLookup[headerHash][payloadHash][verifier];
            if (unmatched != 0 && hasRole(verifier, adapter, VERIFIER)) {
                unmatched--;
                votes++;
            } else if (vote.submitted && vote.confirmations >= config.confirmations) {
                votes++;
            } else if (i < config.requiredDVNs.length) {
                return false;
            }
        }
        return votes != 0 && votes >= config.requiredDVNs.length + config.optionalDVNThreshold;
    }
}

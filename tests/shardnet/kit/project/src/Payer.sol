// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {IShardNft} from "shardnet-kit/contracts/IShardNft.sol";
import {IShardToken} from "shardnet-kit/contracts/IShardToken.sol";

/// Sends its tokens to another shard. It has no `receive` function.
contract Payer {
    function pay(IShardToken token, uint32 shard, address to, uint256 amount) external payable {
        token.sendTo{value: msg.value}(shard, to, amount);
    }

    function give(IShardNft nft, uint32 shard, address to, uint256 tokenId) external payable {
        nft.sendTo{value: msg.value}(shard, to, tokenId);
    }
}

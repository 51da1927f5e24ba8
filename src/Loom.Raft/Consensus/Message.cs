namespace Loom.Raft.Consensus;

/// <summary>
/// A message from the consensus of one member to that of another. Each kind of message is a record of its own:
/// ReplicationMessages.cs has those that copy the log, ElectionMessages.cs those that choose a leader, and
/// ReadMessages.cs those that keep reads linearizable.
/// </summary>
/// <remarks>
/// The network may lose, repeat, delay and reorder messages. So a message states a fact that stays true within its
/// term, such as "my log equals yours up to index 40", and a late copy does no harm. No message is sent again: the
/// next heartbeat or timeout makes a new one.
/// </remarks>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Term">The term that the message belongs to. That is the sender's term, except in a
/// <see cref="PreVoteRequest"/> and its grant, which belong to the term that the sender would like to start.</param>
internal abstract record Message(MemberId From, MemberId To, long Term);

using System.Buffers.Binary;
using Loom.Raft;

namespace Loom.Store.Events;

/// <summary>
/// Gathers the events of all members, and responds to the other members' requests for this member's events. A request
/// holds a time, and a later version may add bytes after it. The response is a sequence of event slots, of at most
/// 512,000 bytes.
/// </summary>
internal sealed class ClusterEvents : IDisposable
{
    private const string Topic = "loom.events";

    // A member that hangs must not hold up the view of an incident for long.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly EventJournal journal;
    private readonly IRaftNode node;
    private readonly LoomOptions options;
    private readonly IDisposable registration;

    public ClusterEvents(EventJournal journal, IRaftNode node, LoomOptions options)
    {
        this.journal = journal;
        this.node = node;
        this.options = options;
        registration = node.Rpc.Handle(Topic, (request, _) => new(Respond(request.Span)));
    }

    /// <summary>
    /// Returns the events since a time, of this member and of all members that respond, oldest first.
    /// </summary>
    public async Task<IReadOnlyList<LoomEvent>> GatherAsync(DateTimeOffset since, CancellationToken cancellationToken)
    {
        byte[] request = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(request, since.UtcTicks);
        MemberId self = node.Status.MemberId;
        IReadOnlyList<Member> members = (node.Status.Listed ?? node.Configuration).Members;
        MemberResponse[] responses = await Task.WhenAll(
                members
                    .Where(member => member.Id != self)
                    .Select(member => node.Rpc.CallAsync(member.Id, Topic, request, Timeout, cancellationToken))
            )
            .ConfigureAwait(false);

        // A member that waits to be admitted is in no configuration yet. Its events say why, so they are still shown.
        Member? here = members.FirstOrDefault(member => member.Id == self);
        IEnumerable<LoomEvent> own = journal
            .Since(since)
            .Select(kept =>
                kept.Show(here?.Name ?? options.Name, here?.Datacenter ?? options.Datacenter ?? options.Name)
            );
        IEnumerable<LoomEvent> others =
            from response in responses
            where response.Problem is null
            from kept in KeptEvent.ReadAll(response.Bytes.Span).OfType<KeptEvent>()
            select kept.Show(response.Member.Name, response.Member.Datacenter);
        return [.. own.Concat(others).OrderBy(shown => shown.Time)];
    }

    public void Dispose() => registration.Dispose();

    private byte[] Respond(ReadOnlySpan<byte> request)
    {
        _ = BinaryPrimitives.TryReadInt64LittleEndian(request, out long ticks);
        List<KeptEvent> events = journal.Since(
            new DateTimeOffset(Math.Clamp(ticks, 0, DateTimeOffset.MaxValue.UtcTicks), TimeSpan.Zero)
        );
        byte[] slots = new byte[events.Count * KeptEvent.SlotBytes];
        for (int i = 0; i < events.Count; i++)
        {
            events[i].Write(slots.AsSpan(i * KeptEvent.SlotBytes, KeptEvent.SlotBytes));
        }

        return slots;
    }
}

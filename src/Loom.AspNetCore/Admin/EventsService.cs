using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Client.Protos.Admin;
using Loom.Raft.Model;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// Serves loom.v1.Events, the members' events that <c>loom events</c> shows. The store checks that the caller is root.
/// </summary>
internal sealed class EventsService(Callers callers) : Events.EventsBase
{
    public override async Task<ListEventsResponse> List(ListEventsRequest request, ServerCallContext context)
    {
        ILoomReplica store = callers.For(context);
        IReadOnlyList<LoomEvent> events = await store.Diagnostics.GetEventsAsync(
            UnixMicros.ToTime(request.SinceMicros),
            context.CancellationToken
        );

        // An observer has only its own events, which the caller would mistake for those of the cluster.
        if (store.Status is { Raft.IsObserver: true } status)
        {
            throw new LoomException(
                LoomErrorCode.InvalidRequest,
                $"This server is an observer, and cannot gather the events of members. {ObserverRefusal.CallAMember(status.Configuration, status.Raft)}."
            );
        }

        return new ListEventsResponse { Events = { events.Select(Describe) } };
    }

    internal static MemberEvent Describe(LoomEvent one) =>
        new()
        {
            TimeMicros = UnixMicros.Of(one.Time),
            Member = one.Member,
            Datacenter = one.Datacenter,
            Level = one.Level.ToString().ToLowerInvariant(),
            Id = one.Id,
            Name = one.Name,
            Text = one.Text,
        };
}

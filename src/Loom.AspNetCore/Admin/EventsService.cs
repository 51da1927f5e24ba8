using Grpc.Core;
using Loom.AspNetCore.Admin.Protos;
using Loom.AspNetCore.Etcd;
using Loom.Store;

namespace Loom.AspNetCore.Admin;

/// <summary>loom.v1.Events: what <c>loom events</c> shows. The store checks that the caller is root.</summary>
internal sealed class EventsService(Callers callers) : Events.EventsBase
{
    public override async Task<ListEventsResponse> List(ListEventsRequest request, ServerCallContext context)
    {
        IReadOnlyList<LoomEvent> events = await callers
            .For(context)
            .Diagnostics.EventsAsync(UnixMicros.ToTime(request.SinceMicros), context.CancellationToken);
        ListEventsResponse response = new();
        response.Events.AddRange(
            events.Select(one => new MemberEvent
            {
                TimeMicros = UnixMicros.Of(one.Time),
                Member = one.Member,
                Datacenter = one.Datacenter,
                Level = one.Level.ToString().ToLowerInvariant(),
                Id = one.Id,
                Name = one.Name,
                Text = one.Text,
            })
        );
        return response;
    }
}

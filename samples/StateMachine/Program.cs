using Loom;
using Loom.Raft;
using LoomSamples;

await Launcher.TellUnlessServerAsync(Story.TellAsync); // only the sample needs this line

await using WebApplication app = WebApplication.Create(args);
IConfiguration settings = app.Configuration.GetSection("Loom");

// The setting is "east@east=http://127.0.0.1:2380,west@west=…": name, datacenter and address.
InitialMember[] members =
[
    .. settings["InitialCluster"]!
        .Split(',')
        .Select(member => member.Split('@', '='))
        .Select(parts => new InitialMember(parts[0], parts[1], MemberRole.Voter, [parts[2]])),
];

RaftNodeOptions options = new()
{
    Name = settings["Name"]!,
    DataDirectory = settings["DataDirectory"]!,
    InitialCluster = members,
    LoggerFactory = app.Services.GetRequiredService<ILoggerFactory>(),
};

// Far below the defaults, so that a short run has checkpoints and cuts its log.
options.SnapshotCount = 20;
options.SnapshotCatchUpEntries = 0;

SeatMachine machine = new(Path.Combine(options.DataDirectory, "seats"));
await using RaftNode node = await RaftNode.OpenAsync(options, machine);

// A RaftException becomes status 500. The client may then repeat its request: the same booking again changes nothing.
app.MapPut("/seats/{seat}/{guest}", async (int seat, string guest, CancellationToken ct) =>
{
    ProposalResult result = await node.ProposeAsync(Booking.Encode(seat, guest), ct);
    return (BookingCode)result.Outcome.Code switch
    {
        BookingCode.Booked => Results.Ok(),
        BookingCode.Taken => Results.Conflict(),
        _ => Results.BadRequest(),
    };
});
app.MapGet("/seats", async (CancellationToken ct) =>
{
    await node.ReadBarrierAsync(ct); // without this line, the read is local and may be stale
    return machine.Seats;
});
app.MapGet("/readyz", async (CancellationToken ct) => await node.ReadBarrierAsync(ct));
app.MapGet("/progress", () => new Progress(machine.OpenedAt, node.Status.CheckpointIndex, machine.InstalledAt));
await app.RunAsync();

using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Orleans.Membership;

/// <summary>
/// A row of the membership table as it is stored, in JSON. Only add properties to it, because silos of different
/// versions read it.
/// </summary>
internal sealed record SiloRow(
    string Address,
    SiloStatus Status,
    string SiloName,
    string HostName,
    int ProxyPort,
    string? RoleName,
    int UpdateZone,
    int FaultZone,
    DateTime StartTime,
    DateTime IAmAliveTime,
    IReadOnlyList<SiloRow.Vote> Suspects
)
{
    public static byte[] Encode(MembershipEntry entry) =>
        JsonSerializer.SerializeToUtf8Bytes(
            new SiloRow(
                entry.SiloAddress.ToParsableString(),
                entry.Status,
                entry.SiloName,
                entry.HostName,
                entry.ProxyPort,
                entry.RoleName,
                entry.UpdateZone,
                entry.FaultZone,
                Utc(entry.StartTime),
                Utc(entry.IAmAliveTime),
                [.. (entry.SuspectTimes ?? []).Select(vote => new Vote(vote.Item1.ToParsableString(), Utc(vote.Item2)))]
            ),
            RowJson.Default.SiloRow
        );

    public static byte[] EncodeHeartbeat(DateTime time) =>
        JsonSerializer.SerializeToUtf8Bytes(Utc(time), RowJson.Default.DateTime);

    /// <summary>Builds Orleans' entry from a stored row and the silo's heartbeat.</summary>
    /// <param name="stored">The value of the row's key.</param>
    /// <param name="heartbeat">The silo's last heartbeat, if it has written one. The row may hold an older
    /// time.</param>
    public static MembershipEntry Decode(ReadOnlyMemory<byte> stored, ReadOnlyMemory<byte>? heartbeat)
    {
        SiloRow row = JsonSerializer.Deserialize(stored.Span, RowJson.Default.SiloRow)!;
        DateTime alive = heartbeat is { } time
            ? JsonSerializer.Deserialize(time.Span, RowJson.Default.DateTime)
            : default;
        return new MembershipEntry
        {
            SiloAddress = SiloAddress.FromParsableString(row.Address),
            Status = row.Status,
            SiloName = row.SiloName,
            HostName = row.HostName,
            ProxyPort = row.ProxyPort,
            RoleName = row.RoleName,
            UpdateZone = row.UpdateZone,
            FaultZone = row.FaultZone,
            StartTime = row.StartTime,
            IAmAliveTime = alive > row.IAmAliveTime ? alive : row.IAmAliveTime,
            SuspectTimes =
            [
                .. row.Suspects.Select(vote => Tuple.Create(SiloAddress.FromParsableString(vote.Silo), vote.Time)),
            ],
        };
    }

    // Orleans takes every time as UTC, whatever its kind says.
    private static DateTime Utc(DateTime time) => DateTime.SpecifyKind(time, DateTimeKind.Utc);

    /// <summary>Records that another silo has suspected this one of being dead, and when.</summary>
    internal sealed record Vote(string Silo, DateTime Time);
}

[JsonSourceGenerationOptions(UseStringEnumConverter = true)]
[JsonSerializable(typeof(SiloRow))]
internal sealed partial class RowJson : JsonSerializerContext;

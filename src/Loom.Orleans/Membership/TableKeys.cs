using System.Text;

namespace Loom.Orleans.Membership;

/// <summary>
/// The keys of one cluster's membership table. They share a prefix, so one range reads them at one revision.
/// </summary>
internal sealed class TableKeys(string prefix, string serviceId, string clusterId)
{
    private readonly string table = $"{prefix}{OrleansKeys.Escape(serviceId)}/members/{OrleansKeys.Escape(clusterId)}/";

    public KeyRange All => KeyRange.Prefix(table);

    public byte[] Version => Encoding.UTF8.GetBytes(table + "version");

    public byte[] Rows => Encoding.UTF8.GetBytes(table + "silos/");

    public byte[] Row(SiloAddress silo) => Encoding.UTF8.GetBytes($"{table}silos/{silo.ToParsableString()}");

    /// <summary>
    /// Returns the key of a silo's heartbeat. It is separate from the row, because a heartbeat must not change the ETag
    /// of a row that another silo is about to update.
    /// </summary>
    public byte[] Heartbeat(SiloAddress silo) => Encoding.UTF8.GetBytes($"{table}alive/{silo.ToParsableString()}");

    /// <summary>Returns the key of the heartbeat that belongs to the key of a row. Both keys are text.</summary>
    public string HeartbeatOf(string row) => $"{table}alive/{row[(table.Length + "silos/".Length)..]}";
}

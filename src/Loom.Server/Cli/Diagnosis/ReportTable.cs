using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Doctor;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// Prints the doctor's table of each member's main figures, so that people see what was measured even if nothing was
/// found.
/// </summary>
internal static class ReportTable
{
    private const string Unknown = "-";

    private static readonly string[] Headers =
    [
        "DATACENTER",
        "MEMBER",
        "ROLE",
        "FREE DISK",
        "FLUSH",
        "MAX RTT",
        "CLOCK",
        "MEMORY",
        "FILES",
        "CERTIFICATE",
    ];

    public static void Write(DataWriter data, ClusterView cluster) =>
        data.Table(Headers, [.. cluster.Members.Select(member => Row(member, cluster))], isWide: true);

    private static string[] Row(ExaminedMember member, ClusterView cluster)
    {
        if (member.Facts is not { Root: { } root } facts)
        {
            string state =
                !cluster.Down.Contains(member) ? "no response"
                : cluster.IsMinority ? "unknown"
                : "down";
            return [member.Datacenter, member.Name, state, .. Enumerable.Repeat(Unknown, Headers.Length - 3)];
        }

        return
        [
            member.Datacenter,
            member.Name,
            facts.Role,
            root.Disk is { } disk ? Words.Size(disk.FreeBytes) : Unknown,
            root.Flushes > 0 ? Words.Time(root.FlushMilliseconds) : Unknown,
            root.Links.Max(link => link.RoundTripMilliseconds) is { } trip ? Words.Time(trip) : Unknown,
            ClockRules.ClockAhead(facts) is { } ahead ? (ahead <= -0.05 ? "-" : "+") + Words.Time(ahead) : Unknown,
            Words.Size(root.Process.ResidentBytes),
            root.Process is { OpenFiles: { } open, FileLimit: { } limit } ? $"{open}/{limit}" : Unknown,
            Certificate(member, root.Time),
        ];
    }

    /// <summary>
    /// Returns the time that is left on the member's certificate that expires first, as text for the table.
    /// </summary>
    private static string Certificate(ExaminedMember member, DateTimeOffset now) =>
        SecurityRules
            .CertificatesOf(member)
            .Where(certificate => certificate.Problem is null)
            .Min(certificate => (double?)(certificate.NotAfter - now).TotalMilliseconds) switch
        {
            null => Unknown,
            < 0 => "expired",
            { } left => Words.Time(left) + " left",
        };
}

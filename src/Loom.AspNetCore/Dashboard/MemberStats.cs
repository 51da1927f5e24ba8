using System.Text;
using System.Text.Json.Nodes;
using Loom.Raft;

namespace Loom.AspNetCore.Dashboard;

/// <summary>What one member told the dashboard in one round.</summary>
/// <param name="stats">The response of its store.</param>
/// <param name="port">The response of its client port: one warning a line. A member without that port gives none.</param>
/// <param name="dueIndex">What was committed a round before the member was asked.</param>
internal sealed class MemberStats(MemberResponse stats, MemberResponse port, long dueIndex)
{
    /// <summary>Null: the member sent none.</summary>
    public JsonObject? Stats { get; } = DashboardFrames.Parse(stats);

    /// <summary>Why there are no <see cref="Stats"/>.</summary>
    public string? Problem => stats.Problem;

    public bool IsBehind => Stats?["copied"] is not null || (long?)Stats?["applied"] < dueIndex;

    public string[] Warnings =>
        [
            .. Stats?["warnings"]?.AsArray().Select(text => (string)text!) ?? [],
            .. port.Problem is null
                ? Encoding.UTF8.GetString(port.Bytes.Span).Split('\n', StringSplitOptions.RemoveEmptyEntries)
                : [],
        ];

    public bool Hears(MemberId other) => Stats?["peers"]?[other.ToString()] is not null;
}

using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>The text of a role in logs, on the wire and in the JSON of a status: "leader".</summary>
internal sealed class NodeRoleText : JsonStringEnumConverter<NodeRole>
{
    /// <summary>Writes the text of a role as JSON, and reads it.</summary>
    public NodeRoleText()
        : base(new Names()) { }

    /// <summary>The text of <paramref name="role"/>.</summary>
    public static string Of(NodeRole role) =>
        role switch
        {
            NodeRole.Forming => "forming",
            NodeRole.Follower => "follower",
            NodeRole.Candidate => "candidate",
            NodeRole.Leader => "leader",
            NodeRole.Standby => "standby",
            NodeRole.Learner => "learner",
            NodeRole.Observer => "observer",
            NodeRole.Failed => "failed",
            NodeRole.Stopped => "stopped",
            _ => throw new ArgumentOutOfRangeException(nameof(role)),
        };

    private sealed class Names : JsonNamingPolicy
    {
        public override string ConvertName(string name) => Of(Enum.Parse<NodeRole>(name));
    }
}

using System.Text.Json;
using NUnit.Framework;

namespace Loom.Raft.Tests.Model;

internal sealed class NodeRoleTextTests
{
    /// <summary>Goal: programs that read the JSON of a status, or metrics, find the texts that always stood there.</summary>
    [TestCase(ReplicaRole.Forming, "forming")]
    [TestCase(ReplicaRole.Follower, "follower")]
    [TestCase(ReplicaRole.Candidate, "candidate")]
    [TestCase(ReplicaRole.Leader, "leader")]
    [TestCase(ReplicaRole.Standby, "standby")]
    [TestCase(ReplicaRole.Learner, "learner")]
    [TestCase(ReplicaRole.Failed, "failed")]
    [TestCase(ReplicaRole.Stopped, "stopped")]
    public void A_role_has_one_text(ReplicaRole role, string text)
    {
        RaftNodeStatus status = new() { Role = role };
        string json = JsonSerializer.Serialize(status);
        Assert.That(ReplicaRoleText.Of(role), Is.EqualTo(text));
        Assert.That(json, Does.Contain($"\"Role\":\"{text}\""));
        Assert.That(JsonSerializer.Deserialize<RaftNodeStatus>(json)!.Role, Is.EqualTo(role));
    }
}

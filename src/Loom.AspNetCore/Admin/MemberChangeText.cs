using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Client.Protos.Admin;
using Loom.Core.Options;
using Loom.Raft;
using Loom.Store.Options;
using MemberChange = Loom.Client.Protos.Admin.MemberChange;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// Validates a membership change as <c>loom member</c> sends it, and converts it into the library's type.
/// </summary>
internal static class MemberChangeText
{
    /// <summary>Converts a request into a membership change.</summary>
    /// <exception cref="RpcException">InvalidArgument, if the request is not a valid change.</exception>
    public static MembershipChange Read(ChangeMembersRequest request)
    {
        try
        {
            return new([.. request.Changes.Select(Checked).Select(Read)])
            {
                AcceptRisk = request.AcceptRisk.Length == 0 ? null : request.AcceptRisk,
            };
        }
        catch (ConfigurationException exception)
        {
            throw Wrong($"{exception.Message}; {exception.Fix}");
        }
    }

    /// <summary>
    /// Validates the name, datacenter and URLs of a change, and returns the change. <c>loom member</c> also calls this
    /// before it sends, so that it can report a mistake as a usage error.
    /// </summary>
    /// <exception cref="ConfigurationException">No member could be started with this name, or reached at these
    /// URLs.</exception>
    public static MemberChange Checked(MemberChange change)
    {
        if (change.Kind == "add")
        {
            RequireListable("name", change.Name, "west2");
            if (change.Datacenter.Length > 0)
            {
                RequireListable("datacenter", change.Datacenter, "west");
            }
        }

        if (change.Kind is "add" or "update" && change.PeerUrls.Count == 0)
        {
            throw new ConfigurationException(
                "the member has no peer URL",
                "write where the other members reach it, such as http://10.0.0.4:2380"
            );
        }

        return Urls(change).FirstOrDefault(url => new Uri(url).Host is "0.0.0.0" or "[::]") is { } wild
            ? throw new ConfigurationException(
                $"no member can be reached at {wild}",
                "write its address as the other members see it, such as http://10.0.0.4:2380"
            )
            : change;
    }

    /// <summary>
    /// Throws if a name or datacenter could not be written in the list of members with which a member is started.
    /// </summary>
    private static void RequireListable(string what, string text, string example)
    {
        if (text.Length == 0 || text != text.Trim() || text.AsSpan().ContainsAny(",=@/"))
        {
            throw new ConfigurationException(
                $"the {what} '{text}' cannot stand in a list of members",
                $"write one without , = @ / and without spaces around it, such as {example}"
            );
        }
    }

    private static MemberStep Read(MemberChange change)
    {
        MemberId id = new(change.Id);
        return change.Kind switch
        {
            "add" => MemberStep.Add(
                id.IsNone ? RaftNode.NewMemberId() : id,
                change.Name,
                change.Datacenter,
                RoleOf(change.Role),
                Urls(change)
            ),
            "promote" => MemberStep.Promote(id),
            "demote" => MemberStep.Demote(id),
            "remove" => MemberStep.Remove(id),
            "update" => MemberStep.Update(id, Urls(change)),
            _ => throw Wrong($"'{change.Kind}' is no change of a member"),
        };
    }

    private static MemberRole RoleOf(string role) =>
        role switch
        {
            "" or "joining" => MemberRole.Joining,
            "standby" => MemberRole.Standby,
            "learner" => MemberRole.Learner,
            _ => throw Wrong($"a new member cannot be '{role}'"),
        };

    private static string[] Urls(MemberChange change) =>
        [.. change.PeerUrls.Select(url => PeerUrl.Check("the peer URL", url))];

    private static CallRefusedException Wrong(string why) =>
        GrpcErrors.From(new LoomException(LoomErrorCode.InvalidRequest, $"{why}. Nothing was changed."));
}

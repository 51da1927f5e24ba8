using Loom.Client.Calls;
using Loom.Raft;
using Loom.Store;

namespace Loom.Client;

/// <summary>A client knows the members. An operator changes them with the command, or on a member.</summary>
internal sealed class ClientCluster(CallerCalls calls) : ILoomCluster, IStorePart
{
    public object Shared => calls.Core;

    public IReadOnlyList<Member> Members =>
        new ClientMaintenance(calls).StatusAsync().AsTask().GetAwaiter().GetResult().Configuration.Members;

    public string Token => throw NoMembers;

    public IReadOnlyList<ClusterSetting> Settings => throw NoSettings;

    private static NotSupportedException NoMembers => CallerCalls.NotSupported("change the members", "loom member");

    private static NotSupportedException NoSettings =>
        CallerCalls.NotSupported("read or change settings", "loom config");

    public ValueTask<Member> AddAsync(
        string name,
        IReadOnlyList<string> peerUrls,
        string datacenter,
        MemberRole role,
        CancellationToken cancellationToken
    ) => throw NoMembers;

    public ValueTask PromoteAsync(MemberId member, CancellationToken cancellationToken) => throw NoMembers;

    public ValueTask DemoteAsync(MemberId member, CancellationToken cancellationToken) => throw NoMembers;

    public ValueTask RemoveAsync(MemberId member, CancellationToken cancellationToken) => throw NoMembers;

    public ValueTask UpdateAsync(
        MemberId member,
        IReadOnlyList<string> peerUrls,
        CancellationToken cancellationToken
    ) => throw NoMembers;

    public ValueTask<Configuration> ChangeAsync(MembershipChange change, CancellationToken cancellationToken) =>
        throw NoMembers;

    public MembershipPreview Preview(MembershipChange change) => throw NoMembers;

    public ValueTask<SettingChange> ChangeSettingAsync(
        string name,
        string value,
        string? acceptRisk,
        CancellationToken cancellationToken
    ) => throw NoSettings;

    public SettingChange PreviewSetting(string name, string value, string? acceptRisk) => throw NoSettings;

    public ValueTask TransferLeadershipAsync(MemberId target, CancellationToken cancellationToken) =>
        throw CallerCalls.NotSupported("transfer leadership", "loom transfer-leadership");
}

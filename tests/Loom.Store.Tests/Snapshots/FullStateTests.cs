using Loom.Core.Model;
using Loom.Raft.Sessions;
using Loom.Raft.Snapshots;
using Loom.Store.Mvcc;
using Loom.Store.State;
using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Snapshots;

/// <summary>
/// A snapshot, a backup and a checkpoint each hold all state besides the records in one piece of bounded size. So the
/// limits of the parts must add up to less, or the store could accept a state that it cannot send or save (rule S4).
/// </summary>
internal sealed class FullStateTests
{
    /// <summary>The room that must be left for the members, their settings and the lineage, which take far less.</summary>
    private const int SpareBytes = 2 << 20;

    [Test]
    [Category(Tier.Slow)]
    public void A_state_that_is_at_all_its_limits_fits_into_a_manifest_and_a_checkpoint()
    {
        const long Revision = RevisionTimes.MaxMarks + 1;
        MachineState state = new(Revision, -1, FullAlarms(), FullLeases(), FullAuth())
        {
            Catalog = FullCatalog(),
            Times = [.. Enumerable.Repeat(default(RevisionTime), RevisionTimes.MaxMarks)],
        };
        int bytes = new StateHeader(0, default, state).Encode().Length + FullSessions().Serialize().Length;

        Assert.That(bytes, Is.GreaterThan(60 << 20), "the parts are full");
        Assert.That(bytes, Is.LessThan(SnapshotManifestCodec.MaxBytes - SpareBytes));
        Assert.That(bytes, Is.LessThan(CheckpointFile.MaxBytes - SpareBytes));
    }

    [Test]
    public void Ten_thousand_users_fit_with_a_role_of_ten_permissions_each()
    {
        string[] names = [.. Enumerable.Range(0, 10_000).Select(number => $"service-{number:d4}")];
        AuthUser[] users = [.. names.Select(name => new AuthUser(name, new byte[60], true, 1, [name]))];
        AuthRole[] roles =
        [
            .. names.Select(name => new AuthRole(name, [.. Enumerable.Range(0, 10).Select(map => Of(name, map))])),
        ];

        Assert.That(new AuthState(false, 1, 0, users, roles).IsWithinLimits);

        static Permission Of(string name, int map) =>
            new(PermissionKind.ReadWrite, KeyRange.Prefix($"{name}/orders-{map}/"));
    }

    private static string LongName(int number) => $"{number}".PadLeft(AuthLimits.MaxNameBytes, '0');

    private static AlarmTable FullAlarms() =>
        Enumerable
            .Range(1, AlarmTable.MaxAlarms)
            .Aggregate(AlarmTable.Empty, (table, id) => table.With(new(AlarmKind.LowDisk, new MemberId((ulong)id))));

    private static AllLeases FullLeases()
    {
        string[] owners = [.. Enumerable.Range(0, LeaseTable.MaxOwners).Select(LongName)];
        IEnumerable<int> ids = Enumerable.Range(1, LeaseTable.MaxLeases + LeaseTable.ReservedLeases);
        return new([.. ids.Select(id => new Lease(id, 1, id, owners[id % owners.Length]) { Deadline = id })]);
    }

    private static AuthState FullAuth()
    {
        Permission large = new(PermissionKind.Read, KeyRange.Single(new byte[60_000]));
        AuthState auth = AuthState.Initial;
        while (auth.With(new AuthRole(LongName(auth.Roles.Count), [large])) is { IsWithinLimits: true } more)
        {
            auth = more;
        }

        return auth;
    }

    /// <summary>No users can fill it completely, but many come close.</summary>
    private static Catalog FullCatalog()
    {
        byte[] shape = new byte[StoredShape.MaxBytes];
        IEnumerable<int> maps = Enumerable.Range(0, CatalogShares.MaxBytes / shape.Length);
        return maps.Aggregate(Catalog.Empty, (all, map) => all.With(new CatalogShape(new[] { (byte)map }, shape, "")));
    }

    private static SessionTable FullSessions()
    {
        SessionTable table = new();
        for (int session = 1; session <= SessionTable.MaxSessions; session++)
        {
            table.Open(session, 0, new SessionOwner(MemberId.None, 0, (ulong)session));
            for (int sequence = 1; sequence <= SessionTable.MaxOutcomes / SessionTable.MaxSessions; sequence++)
            {
                _ = table.Decide(session, 0, new(session, sequence), floor: 0);
                table.Record(new(session, sequence), default);
            }
        }

        Assert.That(table.OutcomeCount, Is.EqualTo(SessionTable.MaxOutcomes));
        return table;
    }
}

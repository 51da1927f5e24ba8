using CsCheck;
using Loom.Raft;
using Loom.Store.State;
using NUnit.Framework;

namespace Loom.Store.Tests.State;

internal sealed class AlarmTableTests
{
    private const string NoCatalog = "0000000000000000" + "00000000" + "00000000";

    private static readonly Gen<Alarm> AnyAlarm = Gen.Select(
        Gen.Int[1, 3],
        Gen.ULong[0, 6],
        Gen.Bool,
        (kind, member, automatic) => new Alarm((AlarmKind)kind, new MemberId(member), automatic)
    );

    /// <summary>
    /// A list of raises and disarmings, against a dictionary: what is active, in which order, and one form of bytes
    /// whatever the way there.
    /// </summary>
    [Test]
    public void The_table_is_a_sorted_set_with_one_form() =>
        Gen.Select(AnyAlarm, Gen.Bool, (alarm, raises) => (alarm, raises))
            .Array[0, 40]
            .Sample(
                steps =>
                {
                    AlarmTable table = AlarmTable.Empty;
                    SortedDictionary<(AlarmKind, ulong), Alarm> model =
                        new SortedDictionary<(AlarmKind, ulong), Alarm>();
                    foreach ((Alarm alarm, bool raises) in steps)
                    {
                        table = raises ? table.With(alarm) : table.Without(alarm.Kind, alarm.MemberId.Value);
                        if (raises)
                        {
                            model.TryAdd((alarm.Kind, alarm.MemberId.Value), alarm);
                        }
                        else
                        {
                            model.Remove((alarm.Kind, alarm.MemberId.Value));
                        }
                    }

                    Assert.That(table.All, Is.EqualTo(model.Values));
                    AlarmTable other = model
                        .Values.Reverse()
                        .Aggregate(AlarmTable.Empty, (sum, alarm) => sum.With(alarm));
                    byte[] bytes = Bytes(table);
                    return Bytes(other).AsSpan().SequenceEqual(bytes)
                        && AlarmTable.Decode(bytes).All.SequenceEqual(table.All);
                },
                iter: 500,
                threads: 1
            );

    [Test]
    public void The_state_beside_the_records_survives_its_bytes()
    {
        const string Nobody = "01" + "00" + "0100000000000000" + "0000000000000000" + "00000000" + "00000000";
        const string Alarms = "01" + "0200" + "0101" + "0300000000000000" + "0200" + "0200000000000000";
        MachineState state = new(
            12,
            7,
            AlarmTable
                .Empty.With(new Alarm(AlarmKind.NoSpace, new MemberId(3), isAutomatic: true))
                .With(new Alarm(AlarmKind.Corrupt, new MemberId(2))),
            new AllLeases([new Lease(4, 60, 9), new Lease(-1, 5, long.MaxValue)]),
            AuthState.Initial,
            5
        )
        {
            Times = [new RevisionTime(12, 1000, 9)],
            EraseRevision = 5,
        };
        MachineState decoded = MachineState.Decode(state.Encode());
        Assert.That((decoded.Revision, decoded.CompactRevision, decoded.Epoch), Is.EqualTo((12, 7, 5)));
        Assert.That(decoded.EraseRevision, Is.EqualTo(5));
        Assert.That(decoded.Times, Is.EqualTo(state.Times));
        Assert.That(decoded.Alarms.All, Is.EqualTo(state.Alarms.All));
        Assert.That(decoded.Leases.InOrder, Is.EqualTo(state.Leases.InOrder));
        const string Leases =
            "02"
            + "02000000"
            + "0000"
            + "0400000000000000"
            + "3C00000000000000"
            + "0900000000000000"
            + "0000"
            + "FFFFFFFFFFFFFFFF"
            + "0500000000000000"
            + "FFFFFFFFFFFFFF7F"
            + "0000";
        Assert.That(
            Convert.ToHexString(state.Encode()),
            Is.EqualTo(
                "0E"
                    + "0C00000000000000"
                    + "0700000000000000"
                    + "0500000000000000"
                    + "17000000"
                    + "3B000000"
                    + "01000000"
                    + "0500000000000000"
                    + "0C00000000000000"
                    + "E803000000000000"
                    + "0900000000000000"
                    + Alarms
                    + Leases
                    + NoCatalog
                    + Nobody
            )
        );
        Assert.That(
            Convert.ToHexString(MachineState.Initial.Encode()),
            Is.EqualTo(
                "0E"
                    + "0100000000000000"
                    + "FFFFFFFFFFFFFFFF"
                    + "0000000000000000"
                    + "03000000"
                    + "07000000"
                    + "00000000"
                    + "0000000000000000"
                    + "01"
                    + "0000"
                    + "02"
                    + "00000000"
                    + "0000"
                    + NoCatalog
                    + Nobody
            )
        );
    }

    /// <summary>Goal: owners and an import keep their bytes, because older checkpoints and backups hold them.</summary>
    [Test]
    public void Owners_and_an_import_keep_their_bytes()
    {
        AllLeases leases = new([new Lease(4, 60, 9, "b"), new Lease(5, 60, 9, "a")]);
        MachineState state = MachineState.Initial with { Leases = leases, Import = new ImportState(1, 2, 3) };
        const string Header =
            "0F"
            + "0100000000000000"
            + "FFFFFFFFFFFFFFFF"
            + "0000000000000000"
            + "03000000"
            + "41000000"
            + "00000000"
            + "0000000000000000";
        const string Owners = "0200" + "010061" + "010062";
        const string First = "0400000000000000" + "3C00000000000000" + "0900000000000000" + "0200";
        const string Second = "0500000000000000" + "3C00000000000000" + "0900000000000000" + "0100";
        const string Import = "0100000000000000" + "0200000000000000" + "03000000";
        string noUsers = Convert.ToHexString(AuthState.Initial.Encode());
        Assert.That(
            Convert.ToHexString(state.Encode()),
            Is.EqualTo(Header + "010000" + "02" + "02000000" + Owners + First + Second + NoCatalog + noUsers + Import)
        );
        Assert.That(MachineState.Decode(state.Encode()).Import, Is.EqualTo(state.Import));
    }

    /// <summary>
    /// The holder's checksum finds damage; here whatever the bytes are, it is one exception and nothing else, and a
    /// state that cannot be is refused.
    /// </summary>
    [Test]
    public void Bytes_that_no_version_wrote_are_refused()
    {
        byte[] good = new MachineState(
            12,
            7,
            AlarmTable
                .Empty.With(new Alarm(AlarmKind.NoSpace, new MemberId(3)))
                .With(new Alarm(AlarmKind.NoSpace, new MemberId(4))),
            AllLeases.Empty,
            AuthState.Initial
        ).Encode();
        for (int length = 0; length < good.Length; length++)
        {
            Assert.That(
                () => MachineState.Decode(good.AsSpan(0, length)),
                Throws.TypeOf<RaftException>(),
                $"{length} bytes"
            );
        }

        Assert.That(() => MachineState.Decode([.. good, 0]), Throws.TypeOf<RaftException>());
        Assert.That(
            () => MachineState.Decode([16, .. good[1..]]),
            Throws
                .TypeOf<RaftException>()
                .With.Property("Code")
                .EqualTo(RaftErrorCode.CannotOpen)
                .And.Message.Contains("format 16")
        );
        Assert.That(
            () =>
                MachineState.Decode(
                    new MachineState(3, 4, AlarmTable.Empty, AllLeases.Empty, AuthState.Initial).Encode()
                ),
            Throws.TypeOf<RaftException>().With.Property("Code").EqualTo(RaftErrorCode.Corruption)
        );
        byte[] twice = [.. good];
        twice[^57] = 3; // the second alarm's member: now both are the same
        Assert.That(
            () => MachineState.Decode(twice),
            Throws.TypeOf<RaftException>().With.Property("Code").EqualTo(RaftErrorCode.Corruption)
        );
        byte[] unknown = [.. good];
        unknown[^59] = 9; // a kind of a later version
        Assert.That(
            () => MachineState.Decode(unknown),
            Throws.TypeOf<RaftException>().With.Property("Code").EqualTo(RaftErrorCode.CannotOpen)
        );
    }

    [Test]
    public void A_full_table_takes_no_more()
    {
        AlarmTable table = AlarmTable.Empty;
        for (ulong member = 0; member < AlarmTable.MaxAlarms; member++)
        {
            table = table.With(new Alarm(AlarmKind.NoSpace, new MemberId(member)));
        }

        Assert.That(table.With(new Alarm(AlarmKind.Corrupt, new MemberId(1))), Is.SameAs(table));
        Assert.That(AlarmTable.Decode(Bytes(table)).All, Has.Count.EqualTo(AlarmTable.MaxAlarms));
    }

    private static byte[] Bytes(AlarmTable table)
    {
        WireWriter writer = new();
        table.Encode(writer);
        Assert.That(writer.Length, Is.EqualTo(table.EncodedBytes));
        return writer.Written.ToArray();
    }
}

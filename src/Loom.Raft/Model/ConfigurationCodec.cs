using System.Collections.Immutable;

namespace Loom.Raft.Model;

/// <summary>
/// Converts a <see cref="Configuration"/> to and from its canonical bytes. They are the body of a configuration entry,
/// each new log segment repeats them (rule L6), and the cluster id is a hash of them (rule N5).
/// <code>
/// u8 version = 3 | u8 feature level | u8 goal | u16 members
/// per member, ascending id: u64 id | u64 incarnation | str name | str datacenter | u8 role | u8 n, n × str peer url |
/// u8 n, n × str client url u16 outgoing voters | u64 id each, ascending
/// role + 128 = a stand-in
/// u64 duration of read leases, ms | u8 n, n × (str name | str value) of the other settings, ascending names
/// only if a joint configuration removes members: u16 count | those members, as above
/// str = u16 length + UTF-8; all integers little-endian
/// </code>
/// Equal configurations have equal bytes, so a member list that is not strictly ascending is refused on both sides.
/// </summary>
internal static class ConfigurationCodec
{
    private const byte Version = 3;
    private const int StandInBit = 0x80;

    public static byte[] Encode(Configuration configuration)
    {
        WireWriter writer = new(256);
        writer.Byte(Version);
        writer.Byte(checked((byte)configuration.FeatureLevel));
        writer.Byte((byte)configuration.Goal);
        WriteMembers(writer, configuration.Members);
        writer.UInt16(configuration.OutgoingVoters.Count);
        MemberId previous = MemberId.None;
        foreach (MemberId id in configuration.OutgoingVoters)
        {
            RequireAscending(ref previous, id);
            writer.UInt64(id.Value);
        }

        writer.UInt64(checked((ulong)configuration.ReadLeaseDuration.TotalMilliseconds));
        WriteSettings(writer, configuration.Settings);
        if (configuration is { IsJoint: true, Removed.Count: > 0 })
        {
            WriteMembers(writer, configuration.Removed);
        }

        return writer.Written.ToArray();
    }

    /// <summary>Reads a configuration that <see cref="Encode"/> has written.</summary>
    /// <exception cref="InvalidDataException">The bytes are damaged, or of a version that this build does not
    /// know. In that case its inner exception is a <see cref="RaftException"/> that says so.</exception>
    public static Configuration Decode(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return Read(new WireReader(bytes));
        }
        catch (WireException exception)
        {
            throw new InvalidDataException($"a configuration is damaged: {exception.Message}", exception);
        }
    }

    /// <summary>
    /// Returns whether two configurations have the same content. The equality of the records cannot tell, because it
    /// compares their lists by reference.
    /// </summary>
    public static bool AreEqual(Configuration one, Configuration other) =>
        Encode(one).AsSpan().SequenceEqual(Encode(other));

    private static Configuration Read(WireReader reader)
    {
        byte version = reader.Byte();
        if (version != Version)
        {
            throw Unreadable(OtherVersion.OfFormat("The configuration of the cluster", version, Version));
        }

        int level = reader.Byte();
        if (level > FeatureLevel.Newest)
        {
            throw Unreadable(OtherVersion.OfLevel("The cluster", level));
        }

        PlacementGoal goal = (PlacementGoal)reader.Byte();
        Member[] members = ReadMembers(ref reader);
        MemberId[] outgoing = new MemberId[reader.UInt16()];
        MemberId previous = MemberId.None;
        for (int i = 0; i < outgoing.Length; i++)
        {
            outgoing[i] = new MemberId(reader.UInt64());
            RequireAscending(ref previous, outgoing[i]);
        }

        ulong leaseMilliseconds = reader.UInt64();
        if (leaseMilliseconds > int.MaxValue)
        {
            throw new InvalidDataException($"a configuration has read leases of {leaseMilliseconds} ms");
        }

        ImmutableSortedDictionary<string, string> settings = ReadSettings(ref reader);
        Member[] removed = outgoing.Length > 0 && reader.Remaining > 0 ? ReadMembers(ref reader) : [];
        reader.End();
        return new Configuration(goal, members, outgoing)
        {
            FeatureLevel = level,
            ReadLeaseDuration = TimeSpan.FromMilliseconds((long)leaseMilliseconds),
            Settings = settings,
            Removed = removed,
        };
    }

    private static InvalidDataException Unreadable(RaftException otherVersion) =>
        new(otherVersion.Message.TrimEnd('.'), otherVersion);

    private static void WriteMembers(WireWriter writer, IReadOnlyList<Member> members)
    {
        writer.UInt16(members.Count);
        MemberId previous = MemberId.None;
        foreach (Member member in members)
        {
            RequireAscending(ref previous, member.Id);
            writer.UInt64(member.Id.Value);
            writer.UInt64(member.Incarnation);
            writer.ShortText(member.Name);
            writer.ShortText(member.Datacenter);
            writer.Byte((byte)((int)member.Role | (member.IsStandIn ? StandInBit : 0)));
            WriteStrings(writer, member.PeerUrls);
            WriteStrings(writer, member.ClientUrls);
        }
    }

    private static Member[] ReadMembers(ref WireReader reader)
    {
        Member[] members = new Member[reader.UInt16()];
        MemberId previous = MemberId.None;
        for (int i = 0; i < members.Length; i++)
        {
            MemberId id = new(reader.UInt64());
            RequireAscending(ref previous, id);
            ulong incarnation = reader.UInt64();
            string name = reader.ShortText();
            string datacenter = reader.ShortText();
            int role = reader.Byte();
            members[i] = new Member(
                id,
                incarnation,
                name,
                datacenter,
                (MemberRole)(role & ~StandInBit),
                ReadStrings(ref reader),
                ReadStrings(ref reader)
            )
            {
                IsStandIn = (role & StandInBit) != 0,
            };
        }

        return members;
    }

    private static void WriteSettings(WireWriter writer, ImmutableSortedDictionary<string, string> settings)
    {
        writer.Byte(checked((byte)settings.Count));
        foreach ((string name, string value) in settings)
        {
            writer.ShortText(name);
            writer.ShortText(value);
        }
    }

    private static ImmutableSortedDictionary<string, string> ReadSettings(ref WireReader reader)
    {
        int count = reader.Byte();
        if (count > ClusterSettings.MaxCount)
        {
            throw new InvalidDataException($"a configuration has a list of {count} settings");
        }

        ImmutableSortedDictionary<string, string> settings = ClusterSettings.None;
        string? previous = null;
        for (int i = 0; i < count; i++)
        {
            string name = reader.ShortText();
            if (string.CompareOrdinal(name, previous) <= 0)
            {
                throw new InvalidDataException("settings of a configuration must be sorted by name, without repeats");
            }

            settings = settings.Add(name, reader.ShortText());
            previous = name;
        }

        return settings;
    }

    private static void RequireAscending(ref MemberId previous, MemberId id)
    {
        if (id <= previous)
        {
            throw new InvalidDataException(
                $"members of a configuration must be sorted by id, without repeats: {id} follows {previous}"
            );
        }

        previous = id;
    }

    private static void WriteStrings(WireWriter writer, IReadOnlyList<string> values)
    {
        writer.Byte(checked((byte)values.Count));
        foreach (string value in values)
        {
            writer.ShortText(value);
        }
    }

    private static string[] ReadStrings(ref WireReader reader)
    {
        string[] values = new string[reader.Byte()];
        for (int i = 0; i < values.Length; i++)
        {
            values[i] = reader.ShortText();
        }

        return values;
    }
}

using Loom.Raft;

namespace Loom.Store.State;

/// <summary>
/// The active alarms. The table is immutable and part of the replicated state, so only entries replace it (rule T4),
/// and checkpoints and snapshots include it.
/// </summary>
/// <remarks>
/// <para>Invariant: the alarms ascend by kind and member, each pair occurs once, and there are at most
/// <see cref="MaxAlarms"/>. So equal tables have equal bytes:</para>
/// <code>
///   0 u8 format = 1 | 1 u16 count | then per alarm 10 bytes: u8 kind | u8 flags (1 = automatic) | u64 member
/// </code>
/// <para>The encoding is little-endian, and has no checksum of its own (see <see cref="State.MachineState"/>).</para>
/// </remarks>
internal sealed class AlarmTable
{
    /// <summary>
    /// The max number of alarms, which is more than a cluster has members. It keeps a caller that invents ids from
    /// filling the memory.
    /// </summary>
    public const int MaxAlarms = 1024;

    private const string Part = "The table of alarms";
    private const byte Format = 1;
    private const int HeaderBytes = 3;
    private const int AlarmBytes = 10;
    private const byte Automatic = 1;

    private readonly Alarm[] alarms;

    private AlarmTable(Alarm[] alarms) => this.alarms = alarms;

    public static AlarmTable Empty { get; } = new([]);

    /// <summary>The table with which a restored cluster starts.</summary>
    public static AlarmTable AfterRestore { get; } = new([new Alarm(Alarm.RestorePause, MemberId.None)]);

    /// <summary>The alarms, without the <see cref="Alarm.RestorePause"/>.</summary>
    public IReadOnlyList<Alarm> All => field ??= Array.FindAll(alarms, alarm => alarm.Kind != Alarm.RestorePause);

    public int EncodedBytes => HeaderBytes + (alarms.Length * AlarmBytes);

    /// <summary>Returns whether any member has an alarm of this kind.</summary>
    public bool Has(AlarmKind kind)
    {
        // Every write calls this, so it is a plain loop.
        foreach (Alarm alarm in alarms)
        {
            if (alarm.Kind == kind)
            {
                return true;
            }
        }

        return false;
    }

    public Alarm? Find(AlarmKind kind, ulong member) => Position(kind, member, out int at) ? alarms[at] : null;

    /// <summary>
    /// Returns a table with the alarm added. Returns this same table if the member already has the alarm, or if the
    /// table is full.
    /// </summary>
    public AlarmTable With(Alarm alarm) =>
        Position(alarm.Kind, alarm.MemberId.Value, out int at) || alarms.Length == MaxAlarms
            ? this
            : new AlarmTable([.. alarms[..at], alarm, .. alarms[at..]]);

    /// <summary>Returns a table without the alarm, or this same table if the member does not have it.</summary>
    public AlarmTable Without(AlarmKind kind, ulong member) =>
        Position(kind, member, out int at) ? new AlarmTable([.. alarms[..at], .. alarms[(at + 1)..]]) : this;

    public void Encode(WireWriter writer)
    {
        writer.Byte(Format);
        writer.UInt16(alarms.Length);
        foreach (Alarm alarm in alarms)
        {
            writer.Byte((byte)alarm.Kind);
            writer.Byte(alarm.IsAutomatic ? Automatic : (byte)0);
            writer.UInt64(alarm.MemberId.Value);
        }
    }

    /// <summary>Decodes the table from a checkpoint or snapshot.</summary>
    /// <exception cref="RaftException">CannotOpen if a newer version wrote it, or Corruption if it is
    /// damaged.</exception>
    public static AlarmTable Decode(ReadOnlySpan<byte> bytes) => StateErrors.Read(Part, bytes, Read);

    private static AlarmTable Read(ref WireReader reader)
    {
        StateErrors.RequireFormat(Part, reader.Byte(), Format);
        int count = reader.UInt16();
        if (count > MaxAlarms || reader.Remaining != count * AlarmBytes)
        {
            throw Damaged($"{count} alarms in {reader.Remaining} bytes");
        }

        Alarm[] alarms = new Alarm[count];
        for (int i = 0; i < count; i++)
        {
            byte kind = reader.Byte();
            byte flags = reader.Byte();
            if (kind is < (byte)AlarmKind.NoSpace or > (byte)Alarm.RestorePause || (flags & ~Automatic) != 0)
            {
                throw StateErrors.Unknown($"An alarm has kind {kind} and flags {flags}");
            }

            alarms[i] = new Alarm((AlarmKind)kind, new MemberId(reader.UInt64()), flags == Automatic);
            if (i > 0 && Compare(alarms[i - 1], alarms[i].Kind, alarms[i].MemberId.Value) >= 0)
            {
                throw Damaged("alarms out of order");
            }
        }

        return new AlarmTable(alarms);
    }

    private static RaftException Damaged(string what) => StateErrors.Damaged(Part, what);

    private bool Position(AlarmKind kind, ulong member, out int at)
    {
        for (at = 0; at < alarms.Length; at++)
        {
            int order = Compare(alarms[at], kind, member);
            if (order >= 0)
            {
                return order == 0;
            }
        }

        return false;
    }

    private static int Compare(Alarm alarm, AlarmKind kind, ulong member) =>
        alarm.Kind != kind ? alarm.Kind.CompareTo(kind) : alarm.MemberId.Value.CompareTo(member);
}

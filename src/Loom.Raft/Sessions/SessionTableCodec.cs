namespace Loom.Raft.Sessions;

/// <summary>
/// Encodes a session table for Raft's section of a checkpoint or a snapshot. Equal tables give equal bytes.
/// </summary>
/// <remarks>
/// <code>
/// u8 version = 1 | u32 sessions
///   per session, the one unused longest first:
///   i64 id | u64 member | u64 incarnation | u64 nonce | u64 account, only if the member is 0 (a client)
///   | i64 floor | i64 last used (cluster time) | u32 outcomes
///     per outcome, ascending: u32 sequence - floor | i32 code | i32 branch | i64 revision | i64 extra
/// all integers little-endian
/// </code>
/// </remarks>
internal static class SessionTableCodec
{
    private const byte Version = 1;
    private const int HeaderBytes = 1 + 4;
    private const int SessionBytes = (6 * 8) + 4;
    private const int OutcomeBytes = (3 * 4) + (2 * 8);

    public static byte[] Encode(LinkedList<Session> sessions, int outcomes)
    {
        WireWriter writer = new(HeaderBytes + (sessions.Count * SessionBytes) + (outcomes * OutcomeBytes));
        writer.Byte(Version);
        writer.Int32(sessions.Count);
        foreach (Session session in sessions)
        {
            Encode(session, writer);
        }

        return writer.Written.ToArray();
    }

    /// <summary>Returns the encoded sessions, starting with the one that has been unused longest.</summary>
    /// <exception cref="FormatException">The bytes are not a session table of a version that this build
    /// knows.</exception>
    public static List<Session> Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes || bytes[0] != Version)
        {
            throw new FormatException(
                $"session table of format {(bytes.IsEmpty ? 0 : bytes[0])} is not known to this version of Loom (it knows {Version})"
            );
        }

        try
        {
            WireReader reader = new(bytes[1..]);
            List<Session> sessions = [];
            for (int left = reader.Count(SessionBytes); left > 0; left--)
            {
                sessions.Add(DecodeSession(ref reader));
            }

            reader.End();
            return sessions;
        }
        catch (WireException exception)
        {
            throw new FormatException($"a session table is damaged: {exception.Message}", exception);
        }
    }

    private static void Encode(Session session, WireWriter writer)
    {
        writer.Int64(session.Id);
        writer.UInt64(session.Owner.Member.Value);
        writer.UInt64(session.Owner.Incarnation);
        writer.UInt64(session.Owner.Nonce);
        if (session.Owner.Member.IsNone)
        {
            writer.UInt64(session.Account);
        }

        writer.Int64(session.Window.Floor);
        writer.Int64(session.LastUsed);
        writer.Int32(session.Window.Count);
        for (long sequence = session.Window.Floor; sequence < session.Window.End; sequence++)
        {
            switch (session.Window.Find(sequence, out Outcome outcome))
            {
                case OutcomeWindow.State.Pending:
                    throw new InvalidOperationException(
                        $"sequence {sequence} of session {session.Id} is decided but not applied: no state to keep"
                    );
                case OutcomeWindow.State.Done:
                    writer.Int32((int)(sequence - session.Window.Floor));
                    writer.Int32(outcome.Code);
                    writer.Int32(outcome.Branch);
                    writer.Int64(outcome.Revision);
                    writer.Int64(outcome.Extra);
                    break;
                default:
                    break;
            }
        }
    }

    private static Session DecodeSession(ref WireReader reader)
    {
        long id = reader.Int64();
        SessionOwner owner = new(new(reader.UInt64()), reader.UInt64(), reader.UInt64());
        Session session = new(id, owner) { Account = owner.Member.IsNone ? reader.UInt64() : 0 };
        session.Window.RaiseFloor(reader.Int64());
        session.LastUsed = reader.Int64();
        for (int left = reader.Count(OutcomeBytes); left > 0; left--)
        {
            int above = reader.Int32();
            if (above is < 0 or >= OutcomeWindow.Size)
            {
                throw new FormatException($"an outcome of session {session.Id} lies outside of its window");
            }

            Outcome outcome = new(reader.Int32(), reader.Int32(), reader.Int64(), reader.Int64());
            session.Window.Set(session.Window.Floor + above, OutcomeWindow.State.Done, outcome);
        }

        return session;
    }
}

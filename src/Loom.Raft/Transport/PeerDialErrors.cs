namespace Loom.Raft.Transport;

/// <summary>
/// Remembers why a peer cannot be reached, separately for its usual and its alternative URLs, which are dialled in
/// turn. The sending thread updates it, and any thread may read <see cref="Text"/>.
/// </summary>
internal sealed class PeerDialErrors
{
    private readonly string[] last = ["", ""];
    private volatile string text = "";

    /// <summary>The current errors as one text. It is empty if nothing is wrong, or nothing is known yet.</summary>
    public string Text => text;

    /// <summary>
    /// Records why an attempt to connect to the peer has failed, at its alternative URLs if
    /// <paramref name="isElsewhere"/> is true. Returns false if the last attempt at the same URLs had the same error.
    /// </summary>
    public bool IsNews(bool isElsewhere, string trouble)
    {
        int place = isElsewhere ? 1 : 0;
        if (last[place] == trouble)
        {
            return false;
        }
        last[place] = trouble;
        text = string.Join("; ", last.Where(t => t.Length > 0).Distinct());
        return true;
    }

    public void Forget()
    {
        Array.Fill(last, "");
        text = "";
    }
}

namespace Loom.Raft.Transport;

/// <summary>
/// Why a peer cannot be reached, at each of the two places where it is dialled by turns. The sending thread writes, any
/// thread reads <see cref="Text"/>.
/// </summary>
internal sealed class PeerDialErrors
{
    private readonly string[] last = ["", ""];
    private volatile string text = "";

    /// <summary>Empty: nothing is wrong, or nothing is known yet.</summary>
    public string Text => text;

    /// <summary>False: it was so at the last attempt at this place.</summary>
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

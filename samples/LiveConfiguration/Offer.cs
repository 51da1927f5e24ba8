namespace LoomSamples;

/// <summary>Ordinary options. The values here hold while the store has no others.</summary>
internal sealed record Offer
{
    public string Banner { get; set; } = "Welcome";

    public int Percent { get; set; }
}

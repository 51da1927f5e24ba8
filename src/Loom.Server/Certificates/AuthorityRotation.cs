using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using static Loom.Server.Certificates.CertificateFiles;

namespace Loom.Server.Certificates;

/// <summary>
/// Replaces both CAs and all keys of an <see cref="AuthorityFolder"/> in three steps: <see cref="Trust"/>,
/// <see cref="Issue"/> and <see cref="Revoke"/>.
/// </summary>
/// <remarks>
/// Machines with the files of one step can talk to machines with the files of the step before. Each step may be
/// repeated, also after a crash. A new CA waits in ca.next.crt and ca.next.key until it has issued a certificate to
/// every holder.
/// </remarks>
internal sealed class AuthorityRotation(string path)
{
    private static readonly string[] Authorities = [Ca, PeerCa];

    /// <summary>
    /// Whether a rotation of the CAs is under way: a new CA exists that has not yet issued certificates to all members
    /// and clients.
    /// </summary>
    public bool IsPending => Authorities.Any(Waits);

    /// <summary>
    /// Whether a rotation of the CAs is under way and its first step, <see cref="Trust"/>, is complete, so that the CA
    /// files list the new CAs.
    /// </summary>
    public bool IsTrusted => IsPending && Authorities.Where(Waits).All(ca => Read(ca).Contains(Read(Next(ca))[0]));

    /// <summary>
    /// Runs the first step of a rotation: it creates new CAs, and adds them to the trusted CAs of every member and
    /// client.
    /// </summary>
    public void Trust(TimeSpan validity)
    {
        foreach (string ca in Authorities.Where(ca => !Waits(ca)))
        {
            // Give the CA a unique name, because some clients find an issuer by its name alone.
            string name = $"Loom CA{(ca == PeerCa ? " of members" : "")} {RandomNumberGenerator.GetHexString(8)}";
            using Issuer issuer = Issuer.New(name, validity + AuthorityFolder.AuthorityMargin);
            PairFiles.Replace(issuer.Pair, Certificate(path, Next(ca)), Key(path, Next(ca)));
        }

        Array.ForEach(Authorities, ca => Write(ca, [.. Read(ca), .. Read(Next(ca))]));
        using AuthorityFolder folder = new(path);
        folder.CopyAuthorities();
    }

    /// <summary>
    /// Runs the second step of a rotation: it makes the new CAs the ones that sign, and gives every member and client
    /// new keys and certificates.
    /// </summary>
    public void Issue(TimeSpan validity)
    {
        string[] waiting = [.. Authorities.Where(Waits)];
        foreach (string ca in waiting)
        {
            // The first certificate of the file is the one that signs.
            string all = string.Concat(Read(Next(ca)).Union(Read(ca), StringComparer.Ordinal));
            PairFiles.Replace(new(all, File.ReadAllText(Key(path, Next(ca)))), Certificate(path, ca), Key(path, ca));
        }

        using AuthorityFolder folder = new(path);
        folder.CopyAuthorities();
        folder.Reissue(validity);
        foreach (string ca in waiting)
        {
            File.Delete(Certificate(path, Next(ca)));
            File.Delete(Key(path, Next(ca)));
        }
    }

    /// <summary>
    /// Runs the last step of a rotation: it removes all CAs except the signing ones from the trusted CAs of every
    /// member and client.
    /// </summary>
    /// <returns>False if the folder had no other CA.</returns>
    public bool Revoke()
    {
        bool any = Authorities.Any(ca => Read(ca).Length > 1);
        Array.ForEach(Authorities, ca => Write(ca, Read(ca)[..1]));
        using AuthorityFolder folder = new(path);
        folder.CopyAuthorities();
        return any;
    }

    private static string Next(string ca) => ca + ".next";

    private bool Waits(string ca) => File.Exists(Certificate(path, Next(ca)));

    private string[] Read(string name)
    {
        X509Certificate2Collection all = [];
        all.ImportFromPemFile(Certificate(path, name));
        return all.Count > 0
            ? [.. all.Select(one => one.ExportCertificatePem() + "\n")]
            : throw new CryptographicException($"{Certificate(path, name)} holds no certificate.");
    }

    private void Write(string ca, string[] certificates) =>
        PairFiles.Replace(Certificate(path, ca), string.Concat(certificates.Distinct(StringComparer.Ordinal)));
}

using Loom.AspNetCore.Admin;
using Loom.Store.Diagnostics;

namespace Loom.AspNetCore.Doctor;

/// <summary>Finds certificates that are invalid or expire soon, and ports that accept any caller.</summary>
internal static class SecurityRules
{
    public static IEnumerable<Finding> Of(Examined one) =>
        CertificatesOf(one.Member).Select(certificate => Check(one, certificate)).OfType<Finding>().Concat(Ports(one));

    public static IEnumerable<CertificateReport> CertificatesOf(ExaminedMember member) =>
        [.. member.Facts?.Root?.Certificates ?? [], .. member.Facts?.Root?.Port?.Certificates ?? []];

    /// <summary>Returns the finding about a certificate, or null if the certificate is in order.</summary>
    public static Finding? Check(Examined one, CertificateReport certificate)
    {
        if (certificate.Problem is { } problem)
        {
            return Checks.CertificateUnusable.Warning(
                $"The {certificate.Use} of {one.Name} cannot be read again: {Words.Sentence(problem)}",
                one.Name
            );
        }

        string file = certificate.File.Length > 0 ? $" in {certificate.File}" : "";
        string which = $"The {certificate.Use} of {one.Name} ({certificate.Subject}{file})";
        TimeSpan left = certificate.NotAfter - one.Root.Time;
        return left < TimeSpan.Zero
                ? Checks.CertificateInvalid.Critical(
                    $"{which} expired at {Words.Date(certificate.NotAfter)}.",
                    one.Name
                )
            : one.Root.Time < certificate.NotBefore
                ? Checks.CertificateInvalid.Critical(
                    $"{which} is not valid before {Words.Date(certificate.NotBefore)}.",
                    one.Name
                )
            : certificate.IsDue(one.Root.Time)
                ? Checks.CertificateExpiring.Warning(
                    $"{which} expires in {Words.Time(left.TotalMilliseconds)}, at {Words.Date(certificate.NotAfter)}.",
                    one.Name
                )
            : null;
    }

    private static IEnumerable<Finding> Ports(Examined one)
    {
        if (one.Root.UsersEnabled == false && one.Root.Port is { OpenUrls.Count: > 0 } port)
        {
            yield return Checks.ClientPortOpen.Warning(
                $"{one.Name} serves any caller at {Words.List(port.OpenUrls)}. Users are not enabled.",
                one.Name
            );
        }

        if (one.Root.OpenPeerUrls.Count > 0)
        {
            Check check = one.Root.UsersEnabled == true ? Checks.UsersBypassed : Checks.PeerPortOpen;
            yield return check.Warning(
                $"{one.Name} checks no certificates of members at {Words.List(one.Root.OpenPeerUrls)}.",
                one.Name
            );
        }
    }
}
